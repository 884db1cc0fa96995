package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
)

// A control is a variation of a scenario, to compare it with.
type control string

const (
	noControl control = ""
	plain     control = "plain"  // without a revision
	franz     control = "franz"  // on franz-go
	static    control = "static" // with static members
)

const revisionVariable = "ASSIGNKIT_REVISION"

// A setup is a scenario, or one of its controls.
type setup struct {
	*scenario
	control control
}

func (s setup) String() string {
	if s.control == noControl {
		return s.name
	}
	return s.name + "/" + string(s.control)
}

// manifest returns the page's manifest with the setup's changes, and then more.
func (s setup) manifest(page *manual.Page, more ...manual.Change) ([]byte, error) {
	changes := slices.Clone(s.changes)
	switch s.control {
	case plain:
		changes = append(changes, manual.RemoveEnv(revisionVariable))
	case static:
		changes = append(changes, manual.AddEnv("ASSIGNKIT_INSTANCE_ID", "metadata.name"))
	}
	return page.Manifest(append(changes, more...)...)
}

// plan returns the setups that the arguments name, each once. A scenario's
// controls follow it, so that they run at about the same time.
func plan(args []string, allControls bool) ([]setup, error) {
	var setups []setup
	for _, arg := range args {
		named, err := resolve(arg, allControls)
		if err != nil {
			return nil, err
		}
		for _, s := range named {
			if !slices.Contains(setups, s) {
				setups = append(setups, s)
			}
		}
	}
	return setups, nil
}

func resolve(arg string, allControls bool) ([]setup, error) {
	var setups []setup
	for _, sc := range scenarios {
		if arg == "all" || arg == sc.name {
			setups = append(setups, setup{sc, noControl})
		}
		for _, c := range sc.controls {
			wanted := allControls || c == plain && (sc.limits.noWorseThanPlain || sc.limits.plainToo)
			s := setup{sc, c}
			if arg == s.String() || wanted && (arg == "all" || arg == sc.name) {
				setups = append(setups, s)
			}
		}
	}
	switch {
	case len(setups) > 0:
		return setups, nil
	case strings.HasPrefix(arg, "-"):
		return nil, fmt.Errorf("the flag %s must come before the scenarios", arg)
	default:
		return nil, fmt.Errorf("no scenario or control %q; see internal/measure/kubernetes/README.md", arg)
	}
}
