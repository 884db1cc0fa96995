# shellcheck shell=bash
# The lane building: what users build, install and depend on.

apidiff_version=v0.0.0-20261211212107-2c960c75c82f

building() {
	renice -n 19 "$BASHPID" >/dev/null
	step imports 'imports of the contract and its assignors'
	step main_job 'the main job, as in the README'
	step protocol 'the plugin protocol'
	step api 'the exported API'
	step python_lint 'ruff and mypy'
	step builds 'build for linux, darwin and windows'
	step_if_changed licences 'licences of dependencies'
	step_if_changed release 'a release, as a dry run'
	step installs 'the public modules, installed from a Git URL'
	! $long || step benchmarks 'benchmarks run'
	! $long || step peers 'the peers, on small groups'
}

# compile compiles what all lanes need, so that they do not each do it at the same time.
compile() { go list -export -deps ./... >/dev/null; }

# imports: the contract and its assignors need nothing but the standard library, rules what reads and compiles them.
imports() {
	local foreign
	foreign=$(go list -deps ./strategy ./strategy/strategytest $(go list ./strategies/... | grep -vE '/(rules|standard)$') | grep '\.' | grep -v '^github.com/assignkit/assignkit/' | grep -v '^vendor/' || true)
	[ -z "$foreign" ] || { echo "imported: $foreign" >&2; return 1; }
	foreign=$(go list -deps -f '{{if not .Standard}}{{.ImportPath}}{{end}}' ./strategies/standard | grep -vE '^(github.com/assignkit/assignkit|vendor|github.com/expr-lang/expr|go.yaml.in/yaml/v4|golang.org/x/text)(/|$)' || true)
	[ -z "$foreign" ] || { echo "imported: $foreign" >&2; return 1; }
}

main_job() { go run ./cmd/assignctl simulate --topics orders=12 --members 3 --strategy range-even,roundrobin,sticky --join 1; }

protocol() { plugin/proto/check; }

# api reports how the exported names differ from the last release's. It judges
# nothing: only a reader can tell whether the manual showed a name.
api() {
	has_history || return 0
	local apidiff=$cache/tools/apidiff-$apidiff_version/apidiff module path record changes
	[ -x "$apidiff" ] || GOBIN=${apidiff%/*} go -C / install "golang.org/x/exp/cmd/apidiff@$apidiff_version"
	mkdir -p "$cache/api" "$work/released"
	for module in . consumer/tracing; do
		path=$(go -C "$module" list -m)
		record=$cache/api/$last_release-${path##*/}-$(go env GOVERSION)
		if [ ! -s "$record" ]; then
			git archive "$last_release" | tar -x -C "$work/released"
			(cd "$work/released/$module" && "$apidiff" -m -w "$work/record" "$path")
			mv "$work/record" "$record"
		fi

		(cd "$module" && "$apidiff" -m -w "$work/api" "$path")
		changes=$("$apidiff" -m "$record" "$work/api" 2>"$work/apidiff") || { cat "$work/apidiff"; return 1; }
		printf 'changes to %s since %s:\n%s\n' "$path" "$last_release" "${changes:-none}"
	done
}

# builds is for the other platforms: main_job and release link for this one.
builds() {
	local quickly='-gcflags=all=-N -l -dwarf=false' # nothing is run
	GOOS=darwin go list "$quickly" -export ./... >/dev/null # compiles all, and links nothing
	GOOS=darwin go build "$quickly" -o /dev/null ./cmd/assignctl
	GOOS=windows go list "$quickly" -export -test ./... >/dev/null # Windows stands for all systems but Unix
}

licences() { (cd release/licenses && gotest ./... && go run .); }

licences_inputs() {
	printf '%s\n' release/licenses docs/development/licenses.md LICENSE
	go_files . ./cmd/assignctl
}

release() { release/build --dry-run; }

release_inputs() {
	printf '%s\n' release '.goreleaser*' java LICENSE README.md CHANGELOG.md SECURITY.md
	go_files . ./cmd/assignctl
}

installs() {
	has_history || return 0
	release/install-check
}

benchmarks() { go test -vet=off ./strategies/sticky ./strategies/rules ./internal/group/protocol ./internal/expression -run '^$' -bench . -benchtime 1x >/dev/null; }

peers() { go -C internal/measure/peers run . -quick -require-java >/dev/null; }
