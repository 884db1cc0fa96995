package guard_test

import (
	"errors"
	"runtime"
	"testing"

	"github.com/assignkit/assignkit/internal/guard"
)

func TestCallReportsGoexit(t *testing.T) {
	err := guard.Call(func() error {
		runtime.Goexit()
		return nil
	})
	if !errors.Is(err, guard.ErrExited) {
		t.Errorf("Call returned %v", err)
	}
}
