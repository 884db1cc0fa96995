// Package specs turns the strategy specifications of a command line into
// assignors. It also provides shell completion for specifications, and prints
// assignors' warnings.
package specs

import (
	"errors"
	"reflect"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Parse is [strategy.Parse] for command lines, and also accepts Kafka's
// assignor names. A malformed specification is a usage error; an unreadable
// file is not.
func Parse(spec string) (strategy.Assignor, error) { return usage(parseForPreview(spec)) }

// ParseForMember is [Parse] for a real member, which cannot use the models of
// the broker's and of other clients' assignors.
func ParseForMember(spec string) (strategy.Assignor, error) { return usage(parseClient(spec)) }

func usage(a strategy.Assignor, err error) (strategy.Assignor, error) {
	if errors.Is(err, strategy.ErrSpec) || errors.Is(err, strategy.ErrUnknownStrategy) {
		return nil, &cmdutil.UsageError{Err: err}
	}
	return a, err
}

// ofScenario parses one of a scenario's strategies. A scenario may name a
// plugin from the default lock file. Naming another lock file is an error,
// because an untrusted scenario could then run any program.
func ofScenario(s *simulation.Scenario, i int) (strategy.Assignor, error) {
	head, parameters, _ := strings.Cut(s.Strategies[i], "?")
	if strings.HasPrefix(head, "plugin:") && parameters != "" && parameters != "cooperative" {
		return nil, s.StrategyError(i, errors.New("a scenario may name a plugin, but may not set its lock file or "+
			"limits; if you trust those settings, give them with --strategy"))
	}
	a, err := parseForPreview(s.Strategies[i])
	if err != nil {
		return nil, s.StrategyError(i, err)
	}
	return a, nil
}

// parseForPreview is like parseAny, but gives each simulated member its own
// instance of an assignor that has hooks.
func parseForPreview(spec string) (strategy.Assignor, error) {
	a, err := parseAny(spec)
	if err != nil || len(describe.Hooks(a)) == 0 {
		return a, err
	}
	p := &preview.PerMember{Assignor: a}
	if describe.PluginOf(a) != nil {
		return p, nil // all instances of a plugin would share its process
	}
	if separate(a, spec) {
		p.New = func(*strategy.Member) (strategy.Assignor, error) { return parseAny(spec) }
	}
	return p, nil
}

// separate reports whether parsing spec again gives an OnAssignment hook other
// than a's. A definition may return the same assignor each time.
func separate(a strategy.Assignor, spec string) bool {
	b, err := parseAny(spec)
	if err != nil {
		return true // the simulation reports the error
	}
	first, listens := strategy.As[strategy.Notifier](a)
	second, _ := strategy.As[strategy.Notifier](b)
	if listens && reflect.ValueOf(first).Comparable() && first == second {
		return false
	}
	_ = strategy.Close(b) // it was never used
	return true
}
