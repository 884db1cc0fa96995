// Package soak is empty.
//
// Deprecated: It stays only because it was released. Its tests are in
// internal/e2e/soak.
package soak
