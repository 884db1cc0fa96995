// Package assignors has the small assignors that
// docs/assign/write-an-assignor.md explains.
package assignors
