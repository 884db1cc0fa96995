// Package assignors has the small assignors that
// docs/assign/write-an-assignor.md and docs/assign/read-inputs.md explain.
package assignors
