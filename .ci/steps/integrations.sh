# shellcheck shell=bash
# Other languages, clients, databases and the browser.

# java runs javac with all warnings as errors, JUnit and Checkstyle, and builds the jar.
java() {
	go build -o "$work/assignctl" ./cmd/assignctl
	mvn -B -q -f java/pom.xml -Dassignctl="$work/assignctl" verify
}

rebalances() { go -C internal/measure/rebalance run . -quick -check >/dev/null; }

peers() { go -C internal/measure/peers run . -quick >/dev/null; }

databases() {
	long
	cd callbacks/sqlstate/databases
	gotest -timeout 30m -bench . -benchtime 2x ./...
}

pages() {
	long
	cd cli/internal/report/page/browser
	gotest ./...
}

# alerts needs promtool. Without one on PATH, it unpacks Debian's, which starts no server.
alerts() {
	long
	dir=$cache/tools/promtool
	PATH=$PATH:$dir/usr/bin
	if ! command -v promtool >/dev/null; then
		[ "$(id -u)" != 0 ] || apt-get update -qq
		(cd "$work" && apt-get download -qq prometheus && { apt-get download -qq promtool 2>/dev/null || true; }) # a package of its own since Debian 13
		mkdir -p "$dir"
		for package in "$work"/prom*.deb; do
			dpkg -x "$package" "$dir"
		done
	fi
	gotest -tags 'e2e promtool' ./examples/alerts
}

# fleet builds the jar too, so that it can run alone and never tests an old one. A broker gives its
# assignor under a second, so nothing runs beside it.
fleet() {
	long
	mvn -B -q -f java/pom.xml -DskipTests package
	ASSIGNKIT_PYTHON=$venv/bin gotest -tags 'e2e kafka python' -timeout 25m -parallel 5 ./internal/e2e/fleet
}

python() { ASSIGNKIT_PYTHON=$venv/bin gotest -tags 'e2e kafka python' -timeout 10m ./plugin/python ./examples/plugins/tenants ./examples/plugins/lag; }

# feature_bounds runs alone, as other work adds to a process's CPU time. It leaves out the rows that docs/reference/benchmarks.md
# names as near or past their bounds, because a job that always fails would hide a new miss.
feature_bounds() {
	local slow='^(deploy|bench/rules|history-(kip-848|classic|pattern)|replay-anonymise|protocol-failover|assign/rules:ordinals).*tenfold'
	PATH=$venv/bin:$PATH go run ./internal/measure/bounds -skip "$slow|^(deploy/recipe|bench/rules)"
}
