// Package compat tests the consumer and assignctl, with their default settings,
// against several releases of Apache Kafka. Its tests need the build tags kafka
// and compat. docs/development/run-test-suites.md has the command.
package compat
