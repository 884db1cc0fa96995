// Package databases tests package sqlstate on SQLite and on a temporary
// PostgreSQL server. The command measure prints the cost of storing offsets,
// and the command exactly-once is an example. This is a separate module, so
// that the main module needs no database drivers.
package databases
