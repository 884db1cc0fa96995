# shellcheck shell=bash
# The lane serving: tests on real brokers, and those of the other modules.

kubernetes_version=1.34.3

serving() {
	step brokers 'real brokers'
	step others 'tests of other modules'
	! $long || step recorded 'Kafka answers as it was recorded'
}

# brokers runs the suite realbrokers beside the others. Its tests run one after another, and take as long as all the rest.
brokers() {
	# Each of these starts three brokers. Tests of cli and realbrokers cover the first two. The last tests only Kafka.
	local skip='TestKafkaGroupsOfClients|TestKafkaCoordinatorKilled|TestKafkaCoordinator$/more_partitions'
	skip+='|TestKafkaSaramaGroup/compare' # the step tests runs the same cases on kfake
	# This restarts brokers for over a minute. TestKafkaFailover and the tests of fetch and transact kill them too.
	local skip_consumer='TestKafkaBrokers$'
	skip_consumer+='|TestKafkaOffsetsFollowerKilled' # it starts three brokers; TestKafkaOneFault stalls a commit too
	skip_consumer+='|TestKafkaOffsetExpiry' # it waits for a minute; brokerfaults has the same on virtual time
	skip_consumer+='|TestKafkaFailover/partition_leader' # the tests of fetch and transact kill leaders too
	! $long || skip='' skip_consumer=''
	local flags=(-tags 'e2e kafka' "$short" -timeout 40m -parallel 4 -run TestKafka) consumer failed=0
	gotest "${flags[@]}" -skip "$skip_consumer" ./consumer/internal/suites/realbrokers &
	consumer=$!
	gotest "${flags[@]}" -p 2 -skip "$skip" ./cli ./consumer/{transact,sentinel,table,metrics,saramagroup,saramawrap} \
		./consumer/internal/{fetch,groupclient} ./cli/internal/{brokerassign,cluster/live,cluster/connect} ./examples/plugins/host ./examples/rules || failed=1
	(cd examples/kafkago && gotest "${flags[@]}" .) || failed=1
	(cd examples/libraries && gotest "${flags[@]}" .) || failed=1
	wait "$consumer" || failed=1
	return "$failed"
}

others() {
	(cd consumer/tracing && gotest ./...)
	(cd cli/internal/docgen && gotest ./...)
	(cd examples/kafkago && gotest .)
	(cd examples/libraries && gotest .)
	(cd internal/measure/peers && gotest . -require-java)
	local skip=TestClients # they take a minute, and the step clients runs the same programs
	! $long || skip=
	(cd internal/measure/rebalance && gotest -skip "$skip" ./...)
}

# recorded is about Kafka itself, and what starts and stops it: no other code of ours can change what it finds.
recorded() { gotest -tags 'e2e kafka' -timeout 15m -parallel 4 ./internal/testkit/kafkatest ./internal/group/coordinator/recorded; }

# kubernetes runs only with --long. It prefers servers that are on PATH.
kubernetes() (
	servers=$cache/tools/kubernetes-$kubernetes_version
	PATH=$PATH:$servers/bin
	if ! hash etcd kube-apiserver kube-controller-manager kubectl prometheus 2>/dev/null; then
		command -v micromamba >/dev/null || { echo "install micromamba, or the servers that internal/measure/kubernetes/README.md names" >&2; exit 1; }
		micromamba create -q -y -p "$servers" -c conda-forge kubernetes-{server,client}="$kubernetes_version" etcd prometheus >/dev/null
	fi
	logs=$cache/kubernetes-logs # of the latest run
	rm -rf "$logs"
	go run ./internal/measure/kubernetes -controls=false -keep "$logs" hpa-stuck-rollout bad-oom bad-retries sidecar crash-loop restart
)
