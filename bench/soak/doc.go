// Package soak is empty.
//
// Deprecated: It stays only for compatibility. Its tests are in
// internal/e2e/soak.
package soak
