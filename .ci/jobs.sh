# shellcheck shell=bash
# The jobs. Each should take under 30 minutes on two cores, and check ten with
# warm caches. .github/workflows/ci.yml says when each runs.
#
# A job has lanes, with "|" between them. Lanes run side by side, so that one
# computes while another waits. The steps of a lane run in order.
declare -A lanes_of=(
	[check]='main_job tests race | one_broker python | docs java scripts | formatted conventions tidy imports python_lint lint'

	[e2e]='e2e_tests large_groups | other_modules'
	[brokers]='consumer_brokers | other_brokers recorded'
	[clients]='fleet rebalances peers'
	[integrations]='databases | pages alerts'
	[release]='protocol api licences dry_run installs | vet builds benchmarks'

	[long]='long_tests short_soak'
	[sweep]='whole_sweep'
	[long-race]='long_race'
	[suites-race]='suites_race'
	[leader-race]='leader_race'
	[follower-race]='follower_race'
	[search]='histories fuzz'
	[newest]='newest_libraries'
	[kubernetes]='deploys'
	[bounds]='feature_bounds'
)
