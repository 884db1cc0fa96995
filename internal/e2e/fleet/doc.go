// Package fleet tests one rules file in groups of different clients, on a real
// broker that has assignkit's jar on its class path. It also tests that neither
// the Admin API nor Kafka Connect's REST API can make the jar start a program,
// and that the settings that assignctl advises work in the real clients.
// It has only tests, which need the build tags kafka and python:
//
//	mvn -f java/pom.xml package
//	pip install -r internal/e2e/fleet/testdata/requirements.txt
//	go test -tags 'kafka python' ./internal/e2e/fleet
//
// If you use a virtual environment, set ASSIGNKIT_PYTHON to its bin directory.
package fleet
