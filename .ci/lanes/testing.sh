# shellcheck shell=bash
# The lane testing: the main module's tests, with and without the race detector.

testing() {
	step tests 'tests'
	step race 'race detector'
	! $long || step newest 'short tests with the newest dependencies'
	# These have timeouts. At low priority, they would hardly run beside the race detector.
	! $long || step histories 'fourteen thousand histories, ten thousand of them with hand-overs'
	! $long || step fuzz 'fuzz'
}

# tests is the README's "go test ./...", with the tag e2e. Some packages mostly wait, so three run at a time.
# The second run plays the seeds and the tests of topics as if every group were large.
tests() {
	local timeout=30m
	! $long || timeout=60m # the package with the whole sweep takes about 30 minutes on two shared cores
	gotest -timeout "$timeout" -p 3 ./...
	gotest "$short" ./consumer/internal/suites/brokerfaults -run 'Seeded|Start|Newcomer|Topic' -many=0
}

# race repeats tests that the step tests has run, six times slower. So it leaves out the tag e2e, and runs the sample.
race() (
	export CGO_ENABLED=1
	$long || GOFLAGS=${GOFLAGS/ -tags=e2e/}
	GOFLAGS+=' -gcflags=all=-dwarf=false'
	packages=(./consumer/... ./franzbalancer ./plugin ./plugin/metrics ./plugin/internal/{logs,private,process,server,suite,supervisor}
		./callbacks/... ./strategy ./internal/expression
		./internal/testkit/tune ./internal/kafka/{conn,embedded,transport} ./internal/format/trace ./cli/internal/cluster/{connect,live})
	if $long; then
		packages+=(./cli/internal/{cmd,report,input,output}/... ./cli/internal/cluster/listoffsets ./simulation ./strategies/standard ./examples/tested)
		gotest -race -run 'TestLimits|TestCheck|TestCloses' ./strategy/strategytest
		# All seeds and the whole sweep would outlast the timeout. The step tests runs them without the detector.
		gotest -race -short -timeout 20m -run '^TestSeeded|^TestSweep$' ./consumer/internal/suites/brokerfaults
		gotest -race -timeout 40m -p 3 -skip '^TestSeeded(Application|SaramaGroup)?$|^TestSweep$' "${packages[@]}"
	else
		# Package responses repeats a few scenarios for every error code and setting.
		mapfile -t packages < <(go list "${packages[@]}" | grep -v '/consumer/internal/suites/responses$')
		gotest -race -short -timeout 40m -p 3 "${packages[@]}" ./cli/internal/cmd/{consume,demo,group,run}
	fi
	gotest -race -run TestMain ./cli
)

# newest runs only with --long. It upgrades every dependency in a copy and runs
# the short tests, because users may have later versions than those in go.mod.
newest() (
	mkdir "$work/newest"
	tar -x -f "$work/source.tar" -C "$work/newest"
	cd "$work/newest"
	go get -u -t ./...
	go mod tidy
	go vet ./...
	gotest -short -timeout 30m -p 3 ./...
)

# histories runs only with --long: the step tests has the first 2000.
histories() { go test -count=1 -vet=off -timeout 30m ./internal/testkit/faultsim -histories 14000; }

# fuzz runs only with --long, as it needs a build of its own for each package. The step tests runs the seed corpora.
fuzz() {
	local inputs=1000
	! $long || inputs=4000
	for dir in $(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u); do
		go test "$dir" -vet=off -c -fuzz . -o "$work/fuzz.test"
		for name in $("$work/fuzz.test" -test.list '^Fuzz'); do
			(cd "$dir" && "$work/fuzz.test" -test.run='^$' -test.fuzz="^$name\$" -test.fuzztime="${inputs}x" -test.fuzzminimizetime=1x -test.parallel=1 \
				-test.fuzzcachedir="$work/corpus/$dir")
		done
	done
}
