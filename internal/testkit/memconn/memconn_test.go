package memconn_test

import (
	"io"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestDelayedWritesTravelTogether(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		near, far := memconn.DelayedPair(memconn.Addr("a"), memconn.Addr("b"), time.Second)
		began := time.Now()
		_, _ = io.WriteString(near, "one ")
		_, _ = io.WriteString(near, "two")
		_ = near.Close()
		got, err := io.ReadAll(far)
		if took := time.Since(began); string(got) != "one two" || err != nil || took != time.Second {
			t.Errorf("read %q, %v after %v; want both writes after 1s", got, err, took)
		}
	})
}
