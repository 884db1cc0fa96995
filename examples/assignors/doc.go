// Package assignors has the small assignors that
// docs/assign/write-an-assignor.md, docs/assign/read-inputs.md and
// docs/reference/assignors.md explain.
package assignors
