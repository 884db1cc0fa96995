# shellcheck shell=bash
# Runs lanes side by side.

# run_lanes prints each lane's output when that lane ends, and exits at the
# first failure.
run_lanes() { # LANE...
	local -A running
	local lane ended failed out

	# Each lane is a process group of its own, so that stop_lanes reaches all that
	# it has started, and nothing else. Real brokers have groups of their own:
	# they end with the test that has started them.
	set -m
	for lane in "$@"; do
		"$lane" </dev/null 4>&1 >"$work/$lane" 2>&1 &
		running[$!]=$lane
	done
	set +m

	while [ ${#running[@]} -gt 0 ]; do
		failed=0
		wait -n -p ended "${!running[@]}" || failed=$?
		out=$work/${running[$ended]}
		cat "$out"
		if [ "$failed" != 0 ]; then
			echo "failed: $(grep '^== ' "$out" | tail -1)" >&2
			exit "$failed"
		fi
		unset "running[$ended]"
	done
}

stop_lanes() {
	local lane
	for lane in $(jobs -p); do
		kill -- "-$lane" 2>/dev/null || true # it may have ended
	done
	wait 2>/dev/null || true
}

print_times() {
	printf '\n== done (%ss)\n\n' "$SECONDS"
	# The indentation makes this a block of code in a job's summary.
	awk 'BEGIN { print "      took  computed, in seconds" }
		{ took = $2; computed = $4 + $5; sub(/^[^:]*: /, ""); printf "%10d %9d  %s\n", took, computed, $0 }' "$work/times" |
		tee -a "${GITHUB_STEP_SUMMARY:-/dev/null}"
}
