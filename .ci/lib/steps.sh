# shellcheck shell=bash
# Runs one step, or leaves it out if nothing that it reads has changed.

# step runs a function, and records its wall and CPU time. A lane's output is
# shown only when the lane ends, so step announces its start on descriptor 4.
exec 4>/dev/null
step() { # FUNCTION, what it does
	printf '.. %s (%ss)\n' "$2" "$SECONDS" >&4
	printf '\n== %s (%ss)\n' "$2" "$SECONDS"
	local TIMEFORMAT="took %0R computed %0U %0S: $2"
	{ time "$1" 2>&3 3>&- 4>&-; } 3>&2 2>>"$work/times"
}

# step_if_changed is step, unless the step has passed before on the same files
# and Go version. The function FUNCTION_inputs prints those files, as paths for
# Git. --long and trees without Git always run the step.
step_if_changed() { # FUNCTION, what it does
	local sum stamp=
	if ! $long && sum=$(checksum_of_inputs "$1" 2>/dev/null); then
		stamp=$cache/passed/$1-$sum
	fi
	if [ -e "$stamp" ]; then
		printf '\n== %s: not run, as its files are unchanged since it passed\n' "$2"
		return
	fi

	step "$1" "$2"
	[ -z "$stamp" ] || { mkdir -p "${stamp%/*}" && touch "$stamp"; }
}

checksum_of_inputs() { # FUNCTION
	local list paths
	list=$("$1_inputs") || return
	mapfile -t paths <<<"$list"
	{
		go version &&
			git ls-files -zco --exclude-standard -- .ci '*go.mod' '*go.sum' "${paths[@]}" | xargs -0 cksum
	} | git hash-object --stdin
}

# go_files prints the files of this repository from which packages are built.
# Go lists them, so that no input is forgotten when a package gains an import.
go_files() { # MODULE, the flags and packages for go list
	# shellcheck disable=SC2016
	local files='{{range $.GoFiles}}{{println (print $.Dir "/" .)}}{{end}}{{range $.EmbedFiles}}{{println (print $.Dir "/" .)}}{{end}}'
	go -C "$1" list -tags 'e2e kafka python promtool' -deps \
		-f "{{with .Module}}{{if or .Main .Replace}}$files{{end}}{{end}}" "${@:2}"
}
