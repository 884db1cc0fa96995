package conn_test

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// Within returns even if the request does not notice that its connection is
// closed.
func TestWithin(t *testing.T) { embeddedtest.Virtual(t, testWithin) }

func testWithin(t *testing.T) {
	gone, never := make(chan struct{}), make(chan int)
	defer close(never)
	close(gone)
	if _, err := conn.Within(gone, func() (int, error) { return <-never, nil }); !errors.Is(err, conn.ErrCut) {
		t.Error(err)
	}
}
