package host_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// A brokenAssignor fails in each of its methods but Name.
type brokenAssignor struct{ fail func() }

func (brokenAssignor) Name() string                        { return "broken" }
func (a brokenAssignor) Signals() []string                 { a.fail(); return nil }
func (a brokenAssignor) UserData([]string) ([]byte, error) { a.fail(); return nil, nil }

func (a brokenAssignor) OnAssignment(r strategy.Received) {
	r.Partitions[0].Partitions[0] = 9
	a.fail()
}

func (brokenAssignor) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("no")
}

func TestAssignorMethodsAreGuarded(t *testing.T) {
	for _, fail := range []func(){func() { panic("no") }, runtime.Goexit} {
		var log strings.Builder
		f := strategy.Fallback(brokenAssignor{fail})
		f.OnFailure = func(strategy.Failure) { fail() }
		h, err := host.NewAdapter(f, host.AdapterOptions{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		h.OnAssignment(1, map[string][]int32{"t": {0}}, nil)
		data := h.JoinData(host.Joining{Topics: []string{"t"}})
		if u, _, _ := protocol.DecodeUserData(data); u.Previous.Partitions[0].Partitions[0] != 0 {
			t.Errorf("the assignor changed the previous partitions to %v", u.Previous)
		}
		join := subscribers(h, []string{"t"})
		r, err := h.Assign(t.Context(), request(join, strategy.Topic{Name: "t", Partitions: 1}))
		if err != nil || h.Warning(r) == "" {
			t.Fatalf("Assign returned %v", err)
		}
		for _, operation := range []string{"notifying an assignor", "user data", "calling OnFailure", "inputs"} {
			if !strings.Contains(log.String(), operation+" failed") {
				t.Errorf("the failure of %s is not logged", operation)
			}
		}
	}
}
