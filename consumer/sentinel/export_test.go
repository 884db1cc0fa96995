//go:build unix

package sentinel

import "testing"

// SetProgram overrides the sentinel's executable until restore is called.
func SetProgram(t *testing.T, path string) (restore func()) {
	own := self.Load()
	self.Store(&path)
	restore = func() { self.Store(own) }
	t.Cleanup(restore)
	return restore
}
