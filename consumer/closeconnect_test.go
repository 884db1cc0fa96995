package consumer_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestCloseWhileConnecting(t *testing.T) {
	for name, broker := range map[string]func(testing.TB) string{
		"refused": embeddedtest.Nobody, "silent": embeddedtest.Silent,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			m := start(t, "a", config([]string{broker(t)}, "g", "orders"), nil)
			time.Sleep(time.Second)
			began := time.Now()
			m.closes()
			if took := time.Since(began); took > 0 {
				t.Errorf("Close took %v", took)
			}
		})
	}
}
