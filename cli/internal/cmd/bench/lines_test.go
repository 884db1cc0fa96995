package bench

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/bench"
)

func TestCSVText(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "join a-1": "join a-1", "=1+1": "'=1+1", "+a": "'+a", "-a": "'-a", "@a": "'@a",
		"\t=a": `'\t=a`, "\r=a": `'\r=a`, "a\n\x1b[2J": `a\n\x1b[2J`,
	} {
		if got := csvText(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestEveryFieldHasColumn(t *testing.T) {
	for list, l := range map[string]*csvLines{"totalColumns": {time: true}, "stepColumns": {time: true, steps: true}} {
		cells := l.records(&bench.Result{Steps: []bench.Step{{}}})[0]
		for name := range cells {
			if !slices.Contains(l.columns(), name) {
				t.Errorf("CSV lacks %q, want it at the end of %s in lines.go", name, list)
			}
		}
		for _, name := range l.columns() {
			if _, ok := cells[name]; !ok {
				t.Errorf("%s has %q, want a field with that JSON name", list, name)
			}
		}
	}
}

func TestColumnsKeepTheirPositions(t *testing.T) {
	const total = "workload,strategy,seed,steps,rounds,follow_ups,most_rounds,voluntary,voluntary_minimum,excess," +
		"forced,placed,disturbed,max,min,skew,cv,regret,regret_ratio,bound,topic_skew,unassigned," +
		"rack_misses,misplaced,stopped,ns,allocs,bytes,leader_rack_misses,policy_balances," +
		"policy_constrained,policy_violations,policy_max,policy_min,policy_skew,policy_known,policy_regret," +
		"policy_regret_ratio,policy_voluntary_minimum,policy_excess,policy_bound,deploy_partitions," +
		"deploy_moves,deploy_moves_with_revisions,deploy_cooperative_form"
	const step = "workload,strategy,seed,step,event,at,by,members,partitions,unassigned,max,min,mean,skew," +
		"cv,jain,regret,regret_ratio,bound,topic_skew,voluntary,voluntary_minimum,excess,forced,placed," +
		"rack_misses,misplaced,moved,rounds,disturbed,stopped,ns,allocs,bytes,leader_rack_misses," +
		"policy_balances,policy_constrained,policy_violations,policy_max,policy_min,policy_skew," +
		"policy_known,policy_regret,policy_regret_ratio,policy_voluntary_minimum,policy_excess,policy_bound"
	for released, columns := range map[string][]string{total: totalColumns, step: stepColumns} {
		if got := strings.Join(columns, ","); !strings.HasPrefix(got, released) {
			t.Errorf("columns = %s\nwant new ones at the end, after %s", got, released)
		}
	}
}
