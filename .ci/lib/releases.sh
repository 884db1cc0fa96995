# shellcheck shell=bash
# Reads the list of releases.

mapfile -t releases < <(grep -v '^#' .ci/releases)
first_release=${releases[0]}

# released reports whether the clone has the history that some steps compare
# with. A source archive or a shallow clone does not, and says what it skips.
released() {
	git cat-file -e "$first_release^{commit}" 2>/dev/null && return
	echo "NOT CHECKED: commit $first_release is missing; run git fetch --unshallow" >&2
	return 1
}
