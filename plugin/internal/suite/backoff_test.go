//go:build unix

package suite

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

func TestACallAfterTwoFailedStartsReportsTheBackoff(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		_, _, assignor := upgrading(t, script{})
		useFakes(t, assignor, plugintest.ExitsAtStart)

		for i, wantBackoff := range []bool{false, false, true} {
			err := ask(assignor)

			if !errors.Is(err, plugin.ErrStart) || errors.Is(err, plugin.ErrBackoff) != wantBackoff {
				t.Errorf("call %d: Assign = %v, want ErrStart, with ErrBackoff: %t", i+1, err, wantBackoff)
			}
		}
	})
}
