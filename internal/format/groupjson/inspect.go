package groupjson

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// groupKeys lists the known top-level fields, including the fields that
	// only scenario files use.
	groupKeys  = append([]string{"topics", "members", "events", "assert"}, topicFields...)
	memberKeys = []string{
		"id", "instance", "rack", "topics", "owned", "labels", "generation", "capacity", "uptime", "signals",
	}
)

// maxWarnings limits the warnings for one group, because each needs a search
// for a similar name.
const maxWarnings = 10

// Inspect is like [Decode], but also warns about valid input that is probably a
// mistake: unknown topics, misspelled fields, and fields that only scenarios
// have.
func Inspect(line []byte) (g *strategy.Group, warnings []string, err error) {
	d := decoder{limit: strategy.MaxPartitions, warnings: map[string]string{}}
	g, err = d.decode(line)
	if err != nil {
		return nil, nil, err
	}
	var previous []string
	for i := range g.Members {
		m := &g.Members[i]
		if !slices.Equal(m.Topics, previous) { // most members have the same subscription
			for _, topic := range m.Topics {
				d.checkTopic(m.ID, "subscribes to", topic)
			}
		}
		for _, owned := range m.Owned {
			d.checkTopic(m.ID, "owns", owned.Topic)
		}
		previous = m.Topics
	}
	if len(g.Members) > 0 && !slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.Topics != nil }) {
		d.warnings[""] = `no member has "topics", so nothing is assigned; in a case, a member must list its topics`
	}
	return g, slices.Sorted(maps.Values(d.warnings)), nil
}

func (d *decoder) checkTopic(member, verb, topic string) {
	if _, ok := d.topics[topic]; ok || d.warnings["topic "+topic] != "" || len(d.warnings) >= maxWarnings {
		return
	}
	warning := fmt.Sprintf("member %q %s %q, which is not among the topics", member, verb, topic)
	if near := suggest.Nearest(topic, slices.Sorted(maps.Keys(d.topics))); near != "" {
		warning += fmt.Sprintf("; did you mean %q?", near)
	}
	d.warnings["topic "+topic] = warning
}

// skipField skips the value of an unknown field. It warns if the key looks
// misspelled or belongs in a scenario.
func (d *decoder) skipField(key string, known []string) {
	d.Value()
	if d.warnings == nil || len(d.warnings) >= maxWarnings {
		return
	}
	if key == "events" || key == "assert" || key == "strategy" {
		d.warnings["field "+key] = fmt.Sprintf("field %q is ignored in a case; it belongs in a scenario", key)
	} else if near := suggest.Nearest(strings.ToLower(key), known); near != "" {
		d.warnings["field "+key] = fmt.Sprintf("field %q is ignored; did you mean %q?", key, near)
	}
}
