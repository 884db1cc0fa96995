# shellcheck shell=bash
# Installs the tools that the chosen lanes or steps need.

# needs has the tools of each lane, and of each step that is run by name.
declare -A needs=(
	[serving]=java [brokers]=java [others]=java [recorded]=java [kubernetes]=java
	[integrating]='java venv browser postgresql' [python]='java venv' [java]=java [fleet]='java venv' [clients]=java
	[databases]=postgresql [pages]=browser
	[building]='java python npm' [protocol]=npm [python_lint]=python [release]=java [peers]=java
)

# tools runs before the lanes, as only one of them could use apt at a time.
tools() {
	local name tool
	for name in "${chosen[@]}"; do
		for tool in ${needs[$name]:-}; do
			"install_$tool"
		done
	done
}

# provide installs packages, as far as this machine lets us.
provide() {
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
		apt-get update -qq && apt-get install -y -qq "$@" >/dev/null
	fi
}

install_java() {
	if ! command -v mvn >/dev/null || ! command -v javac >/dev/null; then
		provide openjdk-17-jdk-headless maven
	fi
}

install_python() { python3 -c 'import ensurepip' 2>/dev/null || provide python3-venv; }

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
