# shellcheck shell=bash
# The commits that some steps compare with.

last_release=7310096a # the step api reports what has changed since
unlinted=a2ea48b      # its wide lines and its Python files may stay as they are

# has_history reports whether the clone has those commits. A source archive or a
# shallow clone does not, and says what it skips.
has_history() {
	git cat-file -e "$unlinted^{commit}" 2>/dev/null && return
	echo "NOT CHECKED: commit $unlinted is missing; run git fetch --unshallow" >&2
	return 1
}
