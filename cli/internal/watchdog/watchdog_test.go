package watchdog

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/guard"
)

func TestPluginKeepsItsOwnLimit(t *testing.T) {
	io, _, stderr := iostreams.Test("")
	io.Abort = func(cause error) { t.Errorf("got the error %q, want none", cause) }
	w := &watchdog{io: io, noticed: map[string]bool{}}

	w.check(guard.Wait{Strategy: "plugin:team?timeout=600000", Method: "Assign", Duration: 5 * time.Minute})
	if got := stderr.String(); !strings.Contains(got, "waiting for strategy plugin:team") {
		t.Errorf("got %q, want a notice", got)
	}
}

func TestAStuckCallAbortsTheCommand(t *testing.T) {
	var cause error
	w := &watchdog{io: &iostreams.Streams{Abort: func(err error) { cause = err }}}

	w.check(guard.Wait{Strategy: "mine", Method: "Assign", Duration: minLimit})

	if _, stuck := errors.AsType[*StuckError](cause); !stuck {
		t.Errorf("the command was aborted with %v, want a *StuckError", cause)
	}
}
