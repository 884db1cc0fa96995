// Package compat is empty.
//
// Deprecated: It stays only for compatibility. Its tests are in
// internal/e2e/compat.
package compat
