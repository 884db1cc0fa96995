// Package libraries has the recipes of docs/migrate/attach-to-a-library.md. They
// add assignors and callbacks to Watermill, and assignors to the Go CDK.
//
// It is a module of its own, so that assignkit does not require these libraries.
package libraries
