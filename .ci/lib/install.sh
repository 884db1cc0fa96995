# shellcheck shell=bash
# Installs the tools that steps need.

java_version=25
maven_version=3.10.3
python_version=$(<.python-version)

declare -A needs=(
	[one_broker]=java [consumer_brokers]=java [other_brokers]=java [recorded]=java [deploys]=java [other_modules]=java
	[java]=java [rebalances]=java [peers]=java [dry_run]=java [python]='java venv' [fleet]='java venv' [python_lint]=python
	[short_soak]=java [feature_bounds]='java venv' [databases]=postgresql [pages]=browser [protocol]=npm
)

tools() { # STEP...
	local tool
	for tool in $(for name in "$@"; do printf '%s\n' ${needs[$name]:-}; done | sort -u); do
		"install_$tool"
	done
}

# provide installs packages, as far as this machine lets us.
provide() {
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
		apt-get update -qq && apt-get install -y -qq "$@" >/dev/null
	fi
}

# from_conda installs packages from conda-forge into the cache, and puts them on PATH.
from_conda() { # FOLDER PACKAGE...
	local dir=$cache/tools/$1
	shift
	if [ ! -d "$dir/bin" ]; then
		command -v micromamba >/dev/null || { echo "install $*, or micromamba" >&2; exit 1; }
		micromamba create -q -y -p "$dir" -c conda-forge "$@" >/dev/null
	fi
	PATH=$dir/bin:$PATH
}

# at_least reports whether the first number that a command prints is that version or a later one.
at_least() { # VERSION COMMAND...
	local found
	found=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*') || return
	printf '%s\n' "$1" "${found%%$'\n'*}" | sort -C -V
}

install_java() {
	local dir=$cache/tools/apache-maven-$maven_version
	if ! at_least "$java_version" javac -version || ! command -v mvn >/dev/null; then
		from_conda "java-$java_version" "openjdk=$java_version" maven
		unset JAVA_HOME # Maven would prefer it to PATH
	fi

	# Neither Debian nor conda-forge has this Maven, but an older one can fetch it.
	! at_least "${maven_version%.*}" mvn -B -q -version || return 0
	[ -x "$dir/bin/mvn" ] || (cd "$work" && mvn -B -q dependency:unpack -DoutputDirectory="$cache/tools" \
		-Dartifact="org.apache.maven:apache-maven:$maven_version:tar.gz:bin")
	PATH=$dir/bin:$PATH
}

install_python() {
	at_least "$python_version" python3 -c 'import ensurepip, sys; print(sys.version)' ||
		from_conda "python-$python_version" "python=$python_version"
}

# install_venv has the libraries of the plugins and members in Python.
install_venv() {
	local requirements=(plugin/python/requirements.txt internal/e2e/fleet/testdata/requirements.txt)
	install_python
	venv=$cache/tools/python-$({ python3 -V && cat "${requirements[@]}"; } | cksum | cut -d ' ' -f 1)
	if [ ! -e "$venv/complete" ]; then
		python3 -m venv --clear "$venv"
		"$venv/bin/pip" install -q --disable-pip-version-check "${requirements[@]/#/--requirement=}"
		touch "$venv/complete"
	fi
}

install_npm() { command -v npm >/dev/null || provide npm; }

install_browser() {
	command -v chromium >/dev/null || provide chromium fonts-dejavu-core
	install_npm
	(cd cli/internal/report/page/browser && npm ci --ignore-scripts --no-audit --no-fund >/dev/null)
}

install_postgresql() {
	command -v initdb >/dev/null || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || provide postgresql
}
