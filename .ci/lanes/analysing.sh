# shellcheck shell=bash
# The lane analysing, and the other checks that only read the source.

lint_version=2.12.2 # one that conda-forge has built
ruff_version=0.17.8
mypy_version=2.5.0

# In these files, every line must fit and every failure message must say what
# was wanted. Elsewhere, old lines and messages may stay as they are.
core=({strategy,strategies,callbacks,plugin,simulation,consumer/saramawrap}/'*.go'
	consumer/internal/suites/{assignors,delivery,lifecycle,rebalances}/'*.go' ':(glob)'{bench,consumer}/'*.go')

analysing() {
	renice -n 19 "$BASHPID" >/dev/null
	step lint 'one step per line, and golangci-lint'
	! $long || step vet 'vet'
}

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

# vet is a step of its own only with --long: golangci-lint runs the same analyzers.
vet() {
	go vet -tags 'e2e kafka python soak compat promtool' ./...
	GOOS=windows go vet ./...
	for module in "${modules[@]}"; do
		go -C "$module" vet ./...
	done
}

# lint looks at a copy, which is always in the same place: golangci-lint caches what it has found with the paths of files, and reads those again. All
# modules are one workspace there, so that what they depend on is analysed once.
lint() (
	since=c94ea793 # the failure messages of this commit may stay as they are
	has_history || since=
	# golangci-lint has no such rules without a dependency in go.mod.
	# shellcheck disable=SC2046
	go run ./internal/lint/onestep -since "$since" $([ -z "$since" ] || git ls-files -co --exclude-standard -- "${core[@]}")

	bin=$(.ci/tool golangci-lint "$lint_version" github.com/golangci/golangci-lint/v2/cmd/golangci-lint)
	mkdir -p "$cache/lint"
	exec 5>"$cache/lint/lock"
	flock 5
	rm -rf "$cache/lint/source"
	mkdir "$cache/lint/source"
	tar -x -f "$work/source.tar" -C "$cache/lint/source"
	cd "$cache/lint/source"
	go work init . "${modules[@]}"
	GOLANGCI_LINT_CACHE=$cache/lint/cache "$bin/golangci-lint" run --build-tags e2e,kafka,python,soak,compat,promtool ./... "${modules[@]/%//...}"
)

# width checks the Go lines of the core, and the others that were added since
# the commit $unlinted. A tab is 4 columns.
# Unindented lines in tests are exempt: they are tables in raw strings.
width() {
	has_history || return 0
	local empty_tree
	empty_tree=$(git hash-object -t tree /dev/null)
	{
		git diff -U0 "$empty_tree" -- "${core[@]}" ':!*.pb.go'
		git diff -M -l0 -U0 "$unlinted" -- '*.go' ':!*.pb.go'
	} | LC_ALL=C awk '
		/^\+\+\+/ { file = substr($2, 3); next }
		/^@@/ { split($3, at, /[+,]/); line = at[2] - 1 }
		/^\+/ {
			line++
			text = substr($0, 2)
			if (text ~ /`$/ && text ~ / `[a-z]+:"/) next # a struct tag cannot be wrapped
			if (file ~ /_test\.go$/ && text !~ /^(\t|\/\/|func |var |const )/) next
			gsub(/\t/, "    ", text)
			gsub(/[\200-\277]/, "", text) # the later bytes of a character
			if (length(text) > 120) { print file ":" line ": " length(text) " columns"; wide = 1 }
		}
		END { exit wide }' >&2
}

# python_lint checks the Python files added since the commit $unlinted. Types are
# checked in source only.
python_lint() {
	has_history || return 0
	local files=() sources=() file checkers=$cache/tools/ruff-$ruff_version-mypy-$mypy_version
	mapfile -t files < <(git diff -M -l0 --name-only --diff-filter=A "$unlinted" -- '*.py')
	echo "${#files[@]} new Python files"
	[ ${#files[@]} -gt 0 ] || return 0
	if [ ! -x "$checkers/bin/mypy" ]; then
		python3 -m venv --clear "$checkers"
		"$checkers/bin/pip" install -q "ruff==$ruff_version" "mypy==$mypy_version"
	fi
	"$checkers/bin/ruff" check --no-cache --line-length 120 --extend-select E501 "${files[@]}"
	for file in "${files[@]}"; do
		[[ ${file##*/} == test_* || $file == *_test.py ]] || sources+=("$file")
	done
	[ ${#sources[@]} -eq 0 ] ||
		"$checkers/bin/mypy" --strict --follow-imports=silent --ignore-missing-imports --cache-dir="$work/mypy" "${sources[@]}"
}
