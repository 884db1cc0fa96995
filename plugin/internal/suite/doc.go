// Package suite has only tests. They use package plugin as a program does, with
// real processes or with fake ones on virtual time.
package suite
