package consume

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/host/edit"
)

func TestPolicyInUseIsNotCalledRejected(t *testing.T) {
	var out strings.Builder
	s := &session{printer: printer{out: iostreams.NewWriter(&out), now: time.Now}}
	var told toldPolicy
	stats := &consumer.PolicyStats{Version: "1", Decided: "1", Err: edit.InUseError{Err: errors.New("unread")}}
	s.notePolicy(&told, stats)
	if out.Len() > 0 {
		t.Errorf("output = %q, want none", &out)
	}
	stats.Err = errors.New("no YAML")
	s.notePolicy(&told, stats)
	if want := "the latest policy is rejected: no YAML"; !strings.Contains(out.String(), want) {
		t.Errorf("output after a bad edit = %q, want %q", &out, want)
	}
}
