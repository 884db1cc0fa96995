// Package assignors has the small assignors that docs/assignors.md explains.
package assignors
