# shellcheck shell=bash
# Runs a job's lanes side by side, and times their steps.

# run_job prints each lane's output when that lane ends, and exits at the first
# failure.
run_job() { # LANES, as in .ci/jobs.sh
	local -A running
	local lanes steps i ended failed out
	IFS='|' read -ra lanes <<<"$1"

	# Only one lane at a time could use apt.
	read -ra steps <<<"${lanes[*]}"
	step tools "${steps[@]}"
	# Otherwise each lane would compile the same packages at the same time.
	[ ${#lanes[@]} = 1 ] || step compile

	# Each lane is a process group of its own, so that stop_lanes reaches all that
	# it has started, and nothing else. Real brokers have groups of their own:
	# they end with the test that has started them.
	set -m
	for i in "${!lanes[@]}"; do
		run_lane "${lanes[i]}" </dev/null 4>&1 >"$work/lane-$i" 2>&1 &
		running[$!]=$work/lane-$i
	done
	set +m

	while [ ${#running[@]} -gt 0 ]; do
		failed=0
		wait -n -p ended "${!running[@]}" || failed=$?
		out=${running[$ended]}
		cat "$out"
		if [ "$failed" != 0 ]; then
			echo "failed: $(grep '^== ' "$out" | tail -1)" >&2
			exit "$failed"
		fi
		unset "running[$ended]"
	done
}

# run_lane announces each step on descriptor 4, as its own output is shown only
# when it ends.
run_lane() { # STEPS
	local name
	for name in $1; do
		printf '.. %s (%ss)\n' "$name" "$SECONDS" >&4
		printf '\n== %s (%ss)\n' "$name" "$SECONDS"
		(step "$name") 4>&- # a step's settings end with it
	done
}

# step runs a function, and records its wall and CPU time.
step() { # FUNCTION ARGUMENT...
	local TIMEFORMAT="%0R %0U %0S $1"
	{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$work/times"
}

compile() { go list -export -deps ./... >/dev/null; }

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
	awk 'BEGIN { print "      took  computed, in seconds" } { printf "%10d %9d  %s\n", $1, $2 + $3, $4 }' "$work/times" |
		tee -a "${GITHUB_STEP_SUMMARY:-/dev/null}"
}
