//go:build kafka

package realbrokers_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	tune.LessGC()
	embeddedtest.Main(m)
}
