//go:build !race

package tune

import (
	"testing"
	"testing/synctest"
)

// Bubble is [synctest.Test], made safe for the race detector.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, test)
}
