package supervisor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// A plugin may send a huge list, a huge name or a terminal's escape codes. The
// error must stay short and printable. 64 is pluginfile.MaxSignals.
func TestInvalidSignalsAreRefused(t *testing.T) {
	many := make([]string, 1<<20)
	for i := range many {
		many[i] = fmt.Sprint("s", i)
	}

	tests := []struct {
		name    string
		signals []string
		says    string
	}{
		{name: "too many", signals: many, says: "too many signals: at least 65, and the maximum is 64"},
		{name: "no name", signals: []string{"lag", ""}, says: `invalid signal name ""`},
		{name: "odd bytes", signals: []string{"\x1b[2J"}, says: `invalid signal name "?[2J"`},
		{name: "a long name", signals: []string{strings.Repeat("x", 1<<20)}, says: "use 1 to 249"},
	}

	for _, c := range tests {
		err := decodeDescription(&pluginproto.DescribeResponse{Name: "x", Version: "1", Signals: c.signals}).check()
		if err == nil || !strings.Contains(err.Error(), c.says) || len(err.Error()) > 1000 {
			t.Errorf("%s: check = %.300v, want %q in at most 1000 bytes", c.name, err, c.says)
		}
	}

	atLimit := &pluginproto.DescribeResponse{Name: "x", Version: "1", Signals: many[:pluginfile.MaxSignals]}
	if err := decodeDescription(atLimit).check(); err != nil {
		t.Errorf("check with the most signals allowed = %v, want nil", err)
	}
}
