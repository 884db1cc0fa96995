// Package compat tries the consumer and assignctl, with their default settings, on several releases of Apache Kafka. It consists of tests
// behind the build tags kafka and compat. docs/compatibility.md has the command and the results.
package compat
