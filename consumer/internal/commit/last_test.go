package commit

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// An endingLoop accepts functions, but is closed before it runs them.
type endingLoop struct{ Loop }

func (endingLoop) Post(func()) bool { return true }

func (endingLoop) Call(context.Context, func() error) error { return shutdown.ErrNotRunning }

// The bubble reports a deadlock if Lost waits for the loop.
func TestLostReturnsWhenTheLoopEnds(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		state := shutdown.New(t.Context(), time.Minute, time.Second)
		defer state.Release()
		state.Begin()
		New(endingLoop{}, nil, nil, state, false).Lost(nil, callbacks.ErrNotOwned)
	})
}

func TestResultOfShutdown(t *testing.T) {
	type step func(member)
	stores := func(offset int64) step { return func(m member) { m.commit(offset, wire.None) } }
	fails := func(offset int64) step { return func(m member) { m.commit(offset, denied) } }
	rewind := func(m member) { m.table.Rewind(p0) }
	disown := func(m member) { m.held.Lost = both }
	lose := func(m member) { m.Lost(m.table.Workers()[:1], errDenied) }
	startLost := func(m member) { m.StartsLost(Failures{p0: errDenied}) }
	startStored := func(m member) { m.StartStored(p0) }
	autoFails := func(m member) {
		m.held.Post(m.Auto)
		m.held.Respond(denied, wire.None)
	}
	for name, test := range map[string]struct {
		steps []step
		want  error
	}{
		"a lower offset hides nothing": {[]step{fails(7), stores(5)}, errDenied},
		"a start is lost":              {[]step{startLost}, errDenied},
		"a lost start is stored later": {[]step{startLost, startStored}, nil},
		"a start was stored meanwhile": {[]step{startStored, startLost}, nil},
		"a start hides no commit":      {[]step{fails(7), startStored}, errDenied},
		"nor does a lost one":          {[]step{fails(7), startLost, startStored}, errDenied},
		"a commit fails after a start": {[]step{startStored, fails(7)}, errDenied},
		"a retry succeeds":             {[]step{fails(7), stores(7)}, nil},
		"a seek replaces the failure":  {[]step{fails(7), rewind, stores(5)}, nil},
		"a repetition fails":           {[]step{stores(7), fails(7)}, nil},
		"a later commit fails":         {[]step{stores(5), fails(7)}, errDenied},
		"not owned":                    {[]step{disown, fails(7)}, nil},
		"lost before its commit":       {[]step{disown, autoFails}, errDenied},
		"lost with processed records":  {[]step{stores(5), lose}, errDenied},
		"lost after its commit":        {[]step{stores(10), lose}, nil},
		"deleted":                      {[]step{fails(7), func(m member) { m.Deleted(both) }}, nil},
		"a seek is lost":               {[]step{func(m member) { m.SeekLost(p0, errDenied) }, stores(9)}, errDenied},
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(m member) {
				m.Shutdown.Begin()
				for _, do := range test.steps {
					do(m)
				}
				m.Is(m.Err(), test.want)
			})
		})
	}
}

func TestLastCommitThatAddsNothingMayFail(t *testing.T) {
	withMember(t, func(m member) {
		m.commit(10, wire.None)
		m.Shutdown.Begin()
		m.held.Post(m.Auto)
		m.held.Respond(denied, wire.None)
		m.Is(m.Err(), nil)
	})
}
