package specs

import (
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// Labels maps specifications to the names of their rows in tables.
type Labels map[string]string

// Add names a rules file or a plugin as it names itself. Other specifications
// are short already.
func (l Labels) Add(spec string, a strategy.Assignor) {
	if !strings.HasPrefix(spec, "rules:") && !strings.HasPrefix(spec, "plugin:") {
		return
	}

	// The label must not pass for a built-in strategy.
	name := strings.TrimPrefix(a.Name(), "cooperative-")
	if !isBuiltIn(name) {
		l[spec] = name
	}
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
