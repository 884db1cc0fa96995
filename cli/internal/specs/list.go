package specs

import (
	"errors"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Default is used if neither --strategy nor the scenario names a strategy.
const Default = "sticky"

// A Strategy is an assignor and its specification.
type Strategy struct {
	Spec     string
	Assignor strategy.Assignor
}

// A List holds the strategies that a command compares.
type List []Strategy

// ParseList parses the strategies that flags name, or else the scenario's, or
// else [Default]. It calls [Attend] for them. The scenario may be nil if flags
// is not empty. The caller must close the list, unless there is an error.
func ParseList(io *iostreams.Streams, flags []string, scenario *simulation.Scenario) (list List, err error) {
	named := flags
	parse := func(i int) (strategy.Assignor, error) { return Parse(named[i]) }
	switch {
	case len(flags) > 0:
	case len(scenario.Strategies) > 0:
		named = scenario.Strategies
		parse = func(i int) (strategy.Assignor, error) { return ofScenario(scenario, i) }
	default:
		named = []string{Default}
	}

	for i, spec := range named {
		assignor, err := parse(i)
		if err != nil {
			return nil, errors.Join(err, list.Close())
		}
		list = append(list, Strategy{Spec: spec, Assignor: assignor})
	}
	Attend(io, list.Assignors()...)
	return list, nil
}

// Assignors returns the assignors, in order.
func (l List) Assignors() (all []strategy.Assignor) {
	for _, s := range l {
		all = append(all, s.Assignor)
	}
	return all
}

// Close closes every assignor, and joins their errors.
func (l List) Close() error {
	var errs []error
	for _, s := range l {
		errs = append(errs, strategy.Close(s.Assignor))
	}
	return errors.Join(errs...)
}

// Labels maps specifications to the names of their rows in tables.
type Labels map[string]string

// Labels names each rules file or plugin as it names itself. Other
// specifications are short already.
func (l List) Labels() Labels {
	labels := Labels{}
	for _, s := range l {
		if !strings.HasPrefix(s.Spec, "rules:") && !strings.HasPrefix(s.Spec, "plugin:") {
			continue
		}

		// The label must not pass for a built-in strategy.
		name := strings.TrimPrefix(s.Assignor.Name(), "cooperative-")
		if !isBuiltIn(name) {
			labels[s.Spec] = name
		}
	}
	return labels
}

func isBuiltIn(name string) bool {
	a, err := Parse(name)
	if err == nil {
		_ = strategy.Close(a) // it has not run, so nothing can be lost
	}
	return err == nil || name == "recorded"
}

// Of returns a specification's label. Two versions of one policy have the same
// name, so each keeps its specification.
func (l Labels) Of(spec string) string {
	name, named := l[spec]
	if !named {
		return spec
	}
	for other := range l {
		if other != spec && l[other] == name {
			return spec
		}
	}
	return name
}
