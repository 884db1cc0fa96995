# shellcheck shell=bash
# What users build, install and depend on.

apidiff_version=v0.0.0-20261211212107-2c960c75c82f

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

# builds is for the other platforms: main_job and dry_run link for this one.
builds() {
	local quickly='-gcflags=all=-N -l -dwarf=false' # nothing is run
	GOOS=darwin go list "$quickly" -export ./... >/dev/null # compiles all, and links nothing
	GOOS=darwin go build "$quickly" -o /dev/null ./cmd/assignctl
	GOOS=windows go list "$quickly" -tags e2e -export -test ./... >/dev/null # Windows stands for all systems but Unix
}

licences() { (cd release/licenses && gotest ./... && go run .); }

dry_run() { release/build --dry-run; }

installs() {
	has_history || return 0
	release/install-check
}

benchmarks() { go test -vet=off ./strategies/sticky ./strategies/rules ./internal/group/protocol ./internal/expression -run '^$' -bench . -benchtime 1x >/dev/null; }
