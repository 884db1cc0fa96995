package simulation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/expression"
)

// ownerFunction returns a partition's owner after the step, or "" if the
// partition is unassigned or does not exist. It fails for a topic that never
// exists in the scenario. Without that check, a misspelled topic would make a
// != comparison always pass.
var ownerFunction = expression.Function{
	Name: "owner", Usage: `owner("topic", number)`,
	Call: func(env any, a ...any) (any, error) {
		v := env.(*variables)
		topic := a[0].(string)
		number := a[1].(int)
		id, words, err := v.owner(topic, number)
		if len(v.asked) < maxShown && err == nil {
			v.asked = append(v.asked, fmt.Sprintf("owner(%q, %d) is %s", clip(topic), number, words))
		}
		return id, err
	},
	Types: []any{(func(string, int) string)(nil)},
}

// owner returns the owner's id, and a description for failure messages.
func (v *variables) owner(topic string, number int) (id, words string, err error) {
	n, ok := v.table.Topic(topic)
	if !ok {
		all := v.topics()
		if !all[topic] {
			return "", "", fmt.Errorf("no topic %q at any step%s", clip(topic), nearest(topic, sorted(slices.Collect(maps.Keys(all)))))
		}
		return "", "nobody, because the topic does not exist", nil
	}
	if number < 0 || number >= int(v.table.Group.Topics[n].Partitions) {
		return "", "nobody, because the partition does not exist", nil
	}
	id = v.idOf(int(v.owners[v.table.Base(n)+number]))
	if id == "" {
		return "", "nobody", nil
	}
	return id, fmt.Sprintf("%q", clip(id)), nil
}

func (v *variables) idOf(member int) string {
	if member < 0 {
		return ""
	}
	return v.table.Group.Members[member].ID
}
