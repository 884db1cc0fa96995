package consumertest_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) {
	embeddedtest.Overlap()
	embeddedtest.CollectLess()
	embeddedtest.Main(m)
}
