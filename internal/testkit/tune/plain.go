//go:build !e2e

package tune

const e2e = false
