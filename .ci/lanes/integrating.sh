# shellcheck shell=bash
# The lane integrating: other languages, clients, databases and the browser.

integrating() {
	step java 'the Java assignors'
	step_if_changed clients 'clients on real brokers, shortly'
	step databases 'offsets in SQLite and PostgreSQL'
	step_if_changed pages 'pages in a browser'
	step_if_changed alerts 'the alerts and the dashboard, in Prometheus'
	# These two starve while the other lanes compile and start brokers. A broker
	# gives its assignor under a second, and thousands of calls take turns with a plugin.
	step_if_changed fleet 'one policy in all clients, on a real broker'
	step python 'plugins in Python, on real brokers too'
}

# java runs javac with all warnings as errors, JUnit and Checkstyle, and builds the jar.
java() {
	go build -o "$work/assignctl" ./cmd/assignctl
	mvn -B -q -f java/pom.xml -Dassignctl="$work/assignctl" verify
}

clients() {
	local scenarios=
	$long || scenarios='^join$'
	go -C internal/measure/rebalance run . -quick -scenario "$scenarios" >/dev/null
}

clients_inputs() {
	printf '%s\n' internal/measure/rebalance internal/testkit/kafkatest
	go_files internal/measure/rebalance .
}

# With --long, the model of sqlstate plays nearly 2,000 cases.
databases() { (cd callbacks/sqlstate/databases && gotest -timeout 40m -bench . -benchtime 2x ./...); }

pages() { (cd cli/internal/report/page/browser && gotest "$short" ./...); }

pages_inputs() {
	echo cli/internal/report
	go_files cli/internal/report/page/browser -test ./...
}

# alerts needs promtool. Without one on PATH, it unpacks Debian's, which starts no server.
alerts() (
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
)

alerts_inputs() {
	printf '%s\n' examples/{alerts,dashboard} docs/troubleshooting.md docs/reference/metrics.md
	go_files . -test ./examples/alerts
}

# fleet builds the jar too, so that it can run alone and never tests an old one.
fleet() {
	mvn -B -q -f java/pom.xml -DskipTests package
	ASSIGNKIT_PYTHON=$venv/bin gotest -tags 'e2e kafka python' "$short" -timeout 15m -parallel 5 ./internal/e2e/fleet
}

fleet_inputs() {
	printf '%s\n' java plugin/python internal/e2e/fleet internal/testkit/kafkatest
	go_files . -test ./internal/e2e/fleet
}

python() { ASSIGNKIT_PYTHON=$venv/bin gotest -tags 'e2e kafka python' -timeout 10m ./plugin/python ./examples/plugins/tenants ./examples/plugins/lag; }
