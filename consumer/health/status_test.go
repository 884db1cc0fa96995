package health_test

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

func TestStatusShowsLoad(t *testing.T) {
	status := health.Status(fixed{stats: consumer.Stats{Load: &consumer.LoadStats{
		Utilisation: 1.25, Slowdown: 1, MembersNeeded: 3.5, Partitions: []consumer.PartitionLoad{
			{Partition: strategy.TopicPartition{Topic: "<b>"}, Share: 0.25},
			{Partition: strategy.TopicPartition{Topic: "t", Partition: 1}, Share: 1.5, TooHot: true},
		},
	}}}, nil)
	for accept, parts := range map[string][]string{
		"*/*": {
			`"load":{"utilisation":1.25,"slowdown":1,"members_needed":3.5,"partitions":[`,
			`"partition":0,"share":0.25,"too_hot":false}`, `"too_hot":true,"advice":"` + workload.HotAdvice,
		},
		"text/html": {">125%", ">3.5", "&lt;b&gt;", ">25%", ">150%", workload.HotAdvice, "</html>"},
	} {
		_, got := get(status, accept)
		for _, want := range parts {
			if !strings.Contains(got, want) {
				t.Errorf("the status lacks %q:\n%s", want, got)
			}
		}
	}
	if _, got := get(health.Status(fixed{}, nil), "text/html"); strings.Contains(got, "Load") {
		t.Errorf("a member that does not measure shows load:\n%s", got)
	}
}

func TestStatusShowsWhatIsUncertain(t *testing.T) {
	status := health.Status(fixed{stats: consumer.Stats{Load: &consumer.LoadStats{
		MembersNeeded: 3, MembersNeededReason: workload.ReasonUnmeasured,
		Partitions: []consumer.PartitionLoad{{Unmeasured: true}},
	}}}, nil)
	for _, accept := range []string{"*/*", "text/html"} {
		_, got := get(status, accept)
		if !strings.Contains(got, workload.ReasonUnmeasured) || !strings.Contains(got, workload.UnmeasuredAdvice) {
			t.Errorf("the status lacks the reason or the advice:\n%s", got)
		}
	}
}
