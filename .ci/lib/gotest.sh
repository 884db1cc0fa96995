# shellcheck shell=bash
# Runs go test, and reports its result briefly.

# long gives the rest of a step the largest size of internal/testkit/tune.
long() { export ASSIGNKIT_LONG_TESTS=1 GOFLAGS="$GOFLAGS -tags=e2e"; }

rerun=(-count=1)

# use_test_cache lets the rest of a step skip the packages that have passed with the same code and files. Go cannot see what
# another program reads, such as "go build". A test that starts one reads PATH, so a new PATH makes its package run again.
use_test_cache() {
	rerun=()
	PATH=$PATH:$work
}

# gotest runs go test, and prints how many tests passed. It also fails if a package
# has no matching test, or if a test is skipped other than by internal/testkit/tune.
# Vetting is left to lint.
gotest() {
	local out skipped name
	out=$(mktemp -p "$work")
	go test "${rerun[@]}" -vet=off -json "$@" >"$out" || { failures "$out"; return 1; }
	grep -F ': left out of this run: ' "$out" | test_names >"$out.left" || true
	skipped=$(grep '"Action":"skip"' "$out" | test_names | grep -vxF -f "$out.left" || true)
	for name in TestRunAsInit TestMemoryLimitOfOwnCgroup; do
		grep -q "\"Test\":\"$name\"" <<<"$skipped" || continue
		echo "NOT CHECKED: $name needs the right to create namespaces" >&2
		skipped=$(grep -v "\"Test\":\"$name\"" <<<"$skipped" || true)
	done
	[ -z "$skipped" ] || { echo "skipped, and should run: $skipped" >&2; return 1; }
	! grep 'no tests to run' "$out" >&2 || return 1 # they have other names now
	grep -q '"Action":"pass".*"Test":' "$out" || { echo "no test has run" >&2; return 1; }
	echo "$(grep -c '"Action":"pass"' "$out") tests and packages passed; $(wc -l <"$out.left") are left to other runs"
}

test_names() { grep -oE '"Package":"[^"]*","Test":"([^"\\]|\\.)*"'; }

# failures prints the output of failed tests, packages and builds. Long output is
# cut to its first and last 150 lines.
failures() { # what go test -json has written
	grep '"Action":"fail"' "$1" | grep -oE '"Package":"[^"]*"(,"Test":"([^"\\]|\\.)*")?' | sed 's/$/,"Output"/' >"$1.failed" || true
	{
		# A test that crashes or times out is not reported as failed.
		grep -m 1 -A 60 -E '"Output":"(panic: |fatal error: |SIG[A-Z]+: |ThreadSanitizer)' "$1" || true
		grep -F -f "$1.failed" -e '"Action":"build-output"' "$1"
	} |
		sed -E 's/.*"Output":"(([^"\\]|\\.)*)".*/\1/; s/\\n$//; s/\\t/\t/g; s/\\"/"/g; s/\\u003c/</g; s/\\u003e/>/g; s/\\u0026/\&/g' |
		cut -c 1-500 | awk 'NR <= 150 { print; next } { last[NR % 150] = $0 } END { for (n = NR > 300 ? NR - 149 : 151; n <= NR; n++) print last[n % 150] }'
}
