package membership

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.LessGC()
	m.Run()
}
