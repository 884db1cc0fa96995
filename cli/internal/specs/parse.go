// Package specs turns the strategy specifications of a command line into
// assignors. It also provides shell completion for specifications, and prints
// assignors' warnings.
package specs

import (
	"errors"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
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
