# shellcheck shell=bash
# Checks that only read the source.

lint_version=2.16.0
ruff_version=0.17.9
mypy_version=2.5.0

formatted() {
	local unformatted
	unformatted=$(gofmt -l .)
	[ -z "$unformatted" ] || { echo "not formatted: $unformatted" >&2; return 1; }
}

tidy() {
	for module in . "${modules[@]}"; do
		go -C "$module" mod tidy -diff
	done
}

# vet adds the files for Windows to what golangci-lint sees.
vet() {
	go vet -tags 'e2e kafka python soak compat promtool' ./...
	GOOS=windows go vet -tags e2e ./...
	for module in "${modules[@]}"; do
		go -C "$module" vet -tags e2e ./...
	done
}

# lint looks at a copy, which is always in the same place: golangci-lint caches what it has found with the paths of files, and reads those again. All
# modules are one workspace there, so that what they depend on is analysed once.
lint() {
	# The download comes first: at the lowest priority, its TLS handshake times out on a busy machine.
	bin=$(.ci/tool golangci-lint "$lint_version" github.com/golangci/golangci-lint/v2/cmd/golangci-lint)
	renice -n 19 "$BASHPID" >/dev/null # tests have deadlines, and the rest only computes
	mkdir -p "$cache/lint"
	exec 5>"$cache/lint/lock"
	flock 5
	rm -rf "$cache/lint/source"
	mkdir "$cache/lint/source"
	tar -x -f "$work/source.tar" -C "$cache/lint/source"
	cd "$cache/lint/source"
	go work init . "${modules[@]}"
	GOLANGCI_LINT_CACHE=$cache/lint/cache "$bin/golangci-lint" run --build-tags e2e,kafka,python,soak,compat,promtool ./... "${modules[@]/%//...}"
}

conventions() { go run ./internal/lint/onestep; }

# imports: the contract and its assignors need nothing but the standard library, rules what reads and compiles them.
imports() {
	local foreign
	foreign=$(go list -deps ./strategy ./strategy/strategytest $(go list ./strategies/... | grep -vE '/(rules|standard)$') | grep '\.' | grep -v '^github.com/assignkit/assignkit/' | grep -v '^vendor/' || true)
	[ -z "$foreign" ] || { echo "imported: $foreign" >&2; return 1; }
	foreign=$(go list -deps -f '{{if not .Standard}}{{.ImportPath}}{{end}}' ./strategies/standard | grep -vE '^(github.com/assignkit/assignkit|vendor|github.com/expr-lang/expr|go.yaml.in/yaml/v4|golang.org/x/text)(/|$)' || true)
	[ -z "$foreign" ] || { echo "imported: $foreign" >&2; return 1; }

	# The wrapper links Prometheus only for its metrics, and never the consumer or its state machines.
	foreign=$(go list -deps ./consumer/saramawrap ./franzbalancer | grep prometheus || true)
	foreign+=$(go list -deps ./consumer/saramawrap/... ./plugin/metrics ./franzbalancer | grep -E 'assignkit/(consumer|internal/group/membership)$' || true)
	[ -z "$foreign" ] || { echo "imported: $foreign" >&2; return 1; }
}

# python_lint checks the Python files that .ci/exempt.txt does not list. Types
# are checked in source only.
python_lint() {
	local files=() sources=() file checkers=$cache/tools/ruff-$ruff_version-mypy-$mypy_version-python-$python_version
	mapfile -t files < <(tar -t -f "$work/source.tar" | sed -n 's|^\./\([^.].*\.py\)$|\1|p' |
		grep -vxF -f <(sed -n 's/^python //p' .ci/exempt.txt))
	echo "${#files[@]} Python files"
	if [ ! -x "$checkers/bin/mypy" ]; then
		python3 -m venv --clear "$checkers"
		"$checkers/bin/pip" install -q "ruff==$ruff_version" "mypy==$mypy_version"
	fi
	"$checkers/bin/ruff" check --no-cache --target-version "py${python_version/./}" --line-length 120 --extend-select E501 "${files[@]}"
	for file in "${files[@]}"; do
		[[ ${file##*/} == test_* || $file == *_test.py ]] || sources+=("$file")
	done
	"$checkers/bin/mypy" --strict --follow-imports=silent --ignore-missing-imports --cache-dir="$work/mypy" "${sources[@]}"
}
