package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/strategy"
)

// A strategyName identifies an assignor that a member offers in JoinGroup.
type strategyName struct {
	spec        string // the name as the user typed it
	wire        string // the protocol name sent in JoinGroup
	cooperative bool
}

// java maps Kafka's assignor classes to their protocol names.
var java = map[string]strategyName{
	"RangeAssignor":             {wire: "range"},
	"RoundRobinAssignor":        {wire: "roundrobin"},
	"StickyAssignor":            {wire: "sticky"},
	"CooperativeStickyAssignor": {wire: "cooperative-sticky", cooperative: true},
	"cooperative-sticky":        {wire: "cooperative-sticky", cooperative: true},
}

// parse reads a list of strategies.
func parse(items []string) ([]strategyName, error) {
	var list []strategyName
	for _, item := range items {
		name, err := parseName(item)
		if err != nil {
			return nil, err
		}
		for _, other := range list {
			if other.wire == name.wire {
				return nil, fmt.Errorf("%s and %s have the same wire name, %q; a member can offer only one of them",
					other.spec, item, name.wire)
			}
		}
		list = append(list, name)
	}
	return list, nil
}

func parseName(item string) (strategyName, error) {
	if name, ok := java[item[strings.LastIndexByte(item, '.')+1:]]; ok {
		name.spec = item
		return name, nil
	}
	if model, ok := specs.ClientModel(item); ok {
		return strategyName{spec: item, wire: model.Name()}, nil
	}
	if wire, kind, ok := strings.Cut(item, "="); ok && !strings.ContainsAny(wire, "?:") {
		if wire == "" || kind != "eager" && kind != "cooperative" {
			return strategyName{}, fmt.Errorf("%q is not NAME=eager or NAME=cooperative", item)
		}
		return strategyName{spec: item, wire: wire, cooperative: kind == "cooperative"}, nil
	}
	a, err := strategy.Parse(item)
	if err != nil {
		if errors.Is(err, strategy.ErrUnknownStrategy) {
			err = fmt.Errorf("%w; for another client's assignor, add its rebalance protocol: %s=eager or "+
				"%s=cooperative", err, item, item)
		}
		return strategyName{}, err
	}
	name := strategyName{spec: item, wire: a.Name(), cooperative: strategy.ProtocolOf(a) == strategy.ProtocolCooperative}
	return name, strategy.Close(a)
}

// allCooperative reports whether a member with this list rebalances
// cooperatively. Every listed assignor must be cooperative, not only the
// assignor that the group selects.
func allCooperative(list []strategyName) bool {
	return !slices.ContainsFunc(list, func(n strategyName) bool { return !n.cooperative })
}

func joinSpecs(list []strategyName) string { return strings.Join(specsOf(list), ",") }

func specsOf(list []strategyName) (written []string) {
	for _, n := range list {
		written = append(written, n.spec)
	}
	return written
}
