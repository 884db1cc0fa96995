package simulation

import (
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A name that no step has may be a typing mistake. It causes a doubt, or makes
// the assertion vacuous if it selects what to check. One that only makes an
// exception hides no failure, so it is accepted.
func TestAssertReportsNamesThatNoStepHas(t *testing.T) {
	member := strategy.Member{ID: "a", Rack: "x", Labels: map[string]string{"tier": "gold"}}
	member.Topics = []string{"t"}
	group := strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 2}}, Members: []strategy.Member{member}}
	result := mustRun(t, &Scenario{Group: group}, sticky.Assignor{})

	sourcesByOutcome := map[string][]string{
		"quiet": {
			`all(partitions, .topic == "dlq" || .owner != "")`,
			`all(partitions, .topic == "dlq" or .topic == "retry" or .owner != "")`,
			`all(partitions, .topic in ["dlq"] ? true : .owner != "")`,
			`all(filter(partitions, .topic != "dlq"), .owner != "")`,
			`none(partitions, .topic not in ["dlq"] && .owner == "")`,
			`!any(partitions, .topic != "dlq" && .owner == "")`,
			`count(partitions, .topic != "dlq" && .owner == "") == 0`,
			`all(members, .labels.canary == "yes" || .load > 0)`,
			`all(members, "canary" in .labels || .load > 0)`,
			`none(members, (.labels.zone ?? "a") == "b")`,
			`all(partitions, .owner in ["a", "b"])`,
			`none(members, .rack == "x" && .labels.tier == "gold" && .id startsWith "a" && .load > 2)`,
			`all(members, .load < int(.labels.max ?? "9"))`,
			`all(partitions, (.lag ?? 3) == 3)`,
		},
		"doubt": {
			`all(partitions, .topic == "dlq" ? .owner == "" : .owner != "")`,
			`let own = filter(partitions, .topic != "dlq"); all(own, .owner != "")`,
			`none(partitions, .topic in ["t", "u"] && .owner == "")`,
			`none(partitions, .owner startsWith "b")`,
			`none(members, (.labels.tier ?? "") == "glod")`,
			`owner("t", 0) != "b"`,
			`none(members, .rack == "y")`,
			`none(members, .instance == "i")`,
			`none(members, "u" in .topics)`,
			`all(members, .labels.tier != "glod")`,
		},
		"vacuous": {
			`all(partitions, .topic != "u" || .owner == "b")`,
			`none(partitions, .topic == "u" || .owner == "")`,
			`all(filter(partitions, .topic == "u"), .owner == "b")`,
			`count(partitions, .topic == "u") <= 1`,
			`none(members, .labels.teir == "gold")`,
			`all(partitions, .lag < 3)`,
		},
		"failure": {`all(partitions, .lag > 3)`, `all(partitions, .topic == "u")`},
	}
	for want, sources := range sourcesByOutcome {
		for _, source := range sources {
			failures, doubts, err := Assert(t.Context(), result, mustParse(t, source))

			if got := outcomeOf(failures, doubts); got != want || err != nil {
				t.Errorf("Assert(%s) = %s (%v, %q, %v), want %s", source, got, failures, doubts, err, want)
			}
		}
	}
}

func TestLabelNamedTopicIsNoTopic(t *testing.T) {
	result := mustRun(t, mustRead(t, "topics: {t: 2}\nmembers: [{id: a, labels: {topic: u}}]"), keep{})

	failures := failuresOf(t, result, `none(partitions, .topic == "u")`)

	if got := outcomeOf(failures, nil); got != "vacuous" {
		t.Errorf("Assert = %s (%+v), want vacuous", got, failures)
	}
}

func outcomeOf(failures []Failure, doubts []string) string {
	switch {
	case len(failures) > 0 && failures[0].Vacuous:
		return "vacuous"
	case len(failures) > 0:
		return "failure"
	case len(doubts) > 0:
		return "doubt"
	}
	return "quiet"
}
