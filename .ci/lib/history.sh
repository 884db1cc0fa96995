# shellcheck shell=bash
# The commit that the step api compares with.

last_release=9d6b617c

# has_history reports whether the clone has that commit. A source archive or a
# shallow clone does not, and says what it skips.
has_history() {
	git cat-file -e "$last_release^{commit}" 2>/dev/null && return
	echo "NOT CHECKED: commit $last_release is missing; run git fetch --unshallow" >&2
	return 1
}
