//go:build unix

package suite

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// useFakes makes a plugin start fake processes.
func useFakes(t *testing.T, a *plugin.Assignor, main plugintest.FakeMain) *plugintest.FakeSystem {
	system := plugintest.NewFakeSystem(t, a, main)
	internals(a).Supervisor.StartProcess = system.Start
	record(a)
	return system
}

// followsScript behaves as the [script] that the process was started from.
func followsScript(p *plugintest.FakeProcess) strategy.Assignor {
	a := fakeScripted{process: p}
	options := lines(p.Path)[1]
	_, err := fmt.Sscanf(options, "PLAY_VERSION=%q PLAY_NAME=%q PLAY_FAULT=%q", &a.version, &a.name, &a.fault)
	if err != nil {
		panic(err)
	}

	switch a.fault {
	case "crash at start":
		return plugintest.ExitsAtStart(p)
	case "hang at start":
		return plugintest.HangsAtStart(p)
	}
	return a
}

type fakeScripted struct {
	script
	process *plugintest.FakeProcess
}

func (a fakeScripted) Name() string    { return a.name }
func (a fakeScripted) Version() string { return a.version }

func (a fakeScripted) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	switch a.fault {
	case "crash":
		a.process.Exit("exit status 4")
	case "hang":
		a.process.Hang()
	case "error":
		return strategy.Assignment{}, errors.New("no such tenant")
	case "nothing":
		return strategy.Assignment{}, nil
	}
	return sticky.Assignor{}.Assign(ctx, g)
}
