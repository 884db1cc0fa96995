// Package specs turns the strategy specifications of a command line into
// assignors. It also completes them in a shell, and prints assignors' warnings.
package specs

import (
	"errors"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Parse is [strategy.Parse] for what the command line says: a specification that is wrong in itself is wrong usage, one whose file
// cannot be read is not.
// It also accepts Kafka's names for its assignors.
func Parse(spec string) (strategy.Assignor, error) { return usage(parseAny(spec)) }

// ParseForMember is [Parse] for a real member, which cannot use the assignors
// that only a broker runs.
func ParseForMember(spec string) (strategy.Assignor, error) { return usage(parseClient(spec)) }

func usage(a strategy.Assignor, err error) (strategy.Assignor, error) {
	if errors.Is(err, strategy.ErrSpec) || errors.Is(err, strategy.ErrUnknownStrategy) {
		return nil, &cmdutil.UsageError{Err: err}
	}
	return a, err
}

// OfScenario is [strategy.Parse] for one of a scenario's strategies. A scenario may come from anybody, so it may name a plugin that the user has
// locked, but not a lock file of its own, by which it could have anything run.
func OfScenario(s *simulation.Scenario, i int) (strategy.Assignor, error) {
	head, parameters, _ := strings.Cut(s.Strategies[i], "?")
	if strings.HasPrefix(head, "plugin:") && parameters != "" && parameters != "cooperative" {
		return nil, s.StrategyError(i, errors.New("a scenario may name a plugin, but may not set its lock file or "+
			"limits; if you trust those settings, give them with --strategy"))
	}
	a, err := parseAny(s.Strategies[i])
	if err != nil {
		return nil, s.StrategyError(i, err)
	}
	return a, nil
}
