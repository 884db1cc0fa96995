# shellcheck shell=bash
# Tests that need only Go, in the three sizes of internal/testkit/tune.

main_job() { go run ./cmd/assignctl simulate --topics orders=12 --members 3 --strategy range-even,roundrobin,sticky --join 1; }

# tests is the README's "go test ./...". Some packages mostly wait, so three run at a time.
tests() {
	use_test_cache
	gotest -p 3 ./...
}

# scripts replays the commands that the manual shows.
scripts() { gotest -tags e2e ./cli -run '^TestEndToEndScripts$'; }

docs() { (cd cli/internal/docgen && gotest -tags e2e ./...); }

e2e_tests() { gotest -tags e2e -timeout 25m -p 3 ./...; }

# large_groups plays the seeds and the tests of topics as if every group were large.
large_groups() { gotest -tags e2e -short ./consumer/internal/suites/brokerfaults -run 'Seeded|Start|Newcomer|Topic' -many=0; }

other_modules() {
	local module
	for module in consumer/tracing examples/kafkago examples/libraries; do
		(cd "$module" && gotest -tags e2e ./...)
	done
	(cd internal/measure/peers && gotest -tags e2e . -require-java)
	(cd internal/measure/rebalance && gotest -tags e2e ./...)
}

long_tests() {
	long
	gotest -timeout 30m -p 3 -skip '^TestSweep$' ./...
	gotest ./consumer/internal/suites/brokerfaults -run 'Seeded|Start|Newcomer|Topic' -many=0
}

whole_sweep() {
	long
	gotest -timeout 40m -run '^TestSweep$' ./consumer/internal/suites/brokerfaults ./consumer/transact
}

# concurrent has the packages that start goroutines.
concurrent=(./consumer/... ./franzbalancer ./plugin ./plugin/metrics ./plugin/internal/{logs,private,process,server,suite,supervisor}
	./callbacks/... ./strategy ./internal/expression
	./internal/testkit/tune ./internal/kafka/{conn,embedded,transport} ./internal/format/trace ./cli/internal/cluster/{connect,live})

racetest() { CGO_ENABLED=1 GOFLAGS="$GOFLAGS -gcflags=all=-dwarf=false" gotest -race "$@"; }

race() {
	local packages
	use_test_cache
	# Package responses repeats a few scenarios for every error code and setting.
	mapfile -t packages < <(go list "${concurrent[@]}" | grep -v '/consumer/internal/suites/responses$')
	racetest -short -timeout 20m -p 3 "${packages[@]}" ./cli/internal/cmd/{consume,demo,group,run}
	racetest -run TestMain ./cli
}

# All seeds and the whole sweep would take hours. Other jobs run them without the detector.
too_slow_for_race='^TestSeeded(Application|SaramaGroup)?$|^TestSweep$'

stories='^TestNeverWorseThanSarama$'

# stories_race plays the wrapper's stories in one process for each option set, because the detector's memory grows with
# every story. The last process skips the sets that have run, so a new set is played even if it is not listed here.
stories_race() { # ROLE
	local set sets='assignors|callbacks|manual_commits|starts_by_offset|starts_by_time|all|attached_assignors'
	sets+='|attached_callbacks|attached_all|cooperative_callbacks|cooperative_manual_commits|cooperative_all'
	long
	export GOGC=100 # with 400, the largest process comes close to 4 GB
	for set in ${sets//|/ }; do
		racetest -run "$stories/^$set\$/^$1\$" ./consumer/saramawrap
	done
	racetest -run "$stories/./^$1\$" -skip "$stories/^($sets)\$" ./consumer/saramawrap
}

# Each role is a job, because the stories of both would take too long for one.
leader_race() { stories_race leader; }
follower_race() { stories_race follower; }

# long_race leaves the consumer's suites to suites_race, as both together take over 30 minutes.
long_race() {
	local packages
	long
	mapfile -t packages < <(go list "${concurrent[@]}" | grep -v '/consumer/internal/suites/')
	racetest -run 'TestLimits|TestCheck|TestCloses' ./strategy/strategytest
	racetest -timeout 30m -p 3 -skip "$too_slow_for_race|$stories" "${packages[@]}" \
		./cli/internal/{cmd,report,input,output}/... ./cli/internal/cluster/listoffsets ./simulation ./strategies/standard ./examples/tested
	racetest -run TestMain ./cli
}

suites_race() {
	long
	racetest -short -timeout 20m -run '^TestSeeded|^TestSweep$' ./consumer/internal/suites/brokerfaults
	racetest -timeout 30m -p 3 -skip "$too_slow_for_race" ./consumer/internal/suites/...
}

# newest_libraries upgrades every dependency in a copy, because users may have later versions than those in go.mod.
newest_libraries() {
	mkdir "$work/newest"
	tar -x -f "$work/source.tar" -C "$work/newest"
	cd "$work/newest"
	go get -u -t ./...
	go mod tidy
	if cmp -s go.mod "$OLDPWD/go.mod"; then
		echo 'go.mod has the newest versions, which the other jobs test'
		return
	fi

	long
	go vet ./...
	gotest -short -timeout 30m -p 3 ./...
}

# histories goes beyond the first 2000, which long_tests plays.
histories() {
	long
	go test -count=1 -vet=off -timeout 30m ./internal/testkit/faultsim -histories 14000
}

# fuzz needs a build of its own for each package. The other tests run the seed corpora.
fuzz() {
	long
	for dir in $(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u); do
		go test "$dir" -vet=off -c -fuzz . -o "$work/fuzz.test"
		for name in $("$work/fuzz.test" -test.list '^Fuzz'); do
			(cd "$dir" && "$work/fuzz.test" -test.run='^$' -test.fuzz="^$name\$" -test.fuzztime=4000x -test.fuzzminimizetime=1x -test.parallel=1 \
				-test.fuzzcachedir="$work/corpus/$dir")
		done
	done
}
