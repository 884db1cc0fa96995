package assignors

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

var byCount = strategy.Cooperative(sticky.Assignor{Within: GoldOnly})
var byLoad = strategy.Cooperative(load.Assignor{Within: GoldOnly})
var byFunction = strategy.ChooseWithin("gold", GoldOnly, fewest)

func TestGoldOnly(t *testing.T) {
	like := &strategy.Group{
		Topics: []strategy.Topic{{Name: "orders", Partitions: 12}, {Name: "payments", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Rack: "east", Labels: map[string]string{"tier": "gold"}},
			{ID: "b", Rack: "west", Labels: map[string]string{"tier": "trial"}},
		},
	}
	checks := strategytest.Options{Like: like, Patience: time.Minute}
	checks.Ineligible = true // only because a group may have no gold member for payments
	checks.Run(t, func() strategy.Assignor { return byCount })
}

func TestContract(t *testing.T) {
	tune.Slow(t)
	byCPU := ByCPU{Inner: sticky.Assignor{}, CPUs: 2}
	for _, a := range []strategy.Assignor{WholeTopics{}, Ring{}, byCPU, Isolate, Even, Active} {
		strategytest.Options{Patience: time.Minute}.Run(t,
			func() strategy.Assignor { return strategy.Cooperative(a) })
	}
}

// These may leave partitions unread, for which their function or their
// constraints must give the reason.
func TestContractWithUnreadPartitions(t *testing.T) {
	tune.Slow(t)
	for _, a := range []strategy.Assignor{Pinned, byLoad, byFunction} {
		strategytest.Options{Ineligible: true, Patience: time.Minute}.Run(t, func() strategy.Assignor { return a })
	}
}

func TestPinned(t *testing.T) {
	const text = `
topics: {a: 12, b: 3, c: 2}
members: [{id: x, labels: {topic: a}}, {id: y, labels: {topic: a}}, {id: z, labels: {topic: b}}]
events: [{join: {id: w, labels: {topic: a}}}]`
	s, err := simulation.Read("scenario.yaml", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	r, err := simulation.Run(t.Context(), s, "pinned", Pinned)
	if err != nil {
		t.Fatal(err)
	}
	a, m := &r.Steps[1].Assignment, &r.Steps[1].Metrics
	got := []int{a.Count("w"), a.Count("z"), m.Voluntary, m.Unassigned}
	if want := []int{4, 3, 4, 2}; !slices.Equal(got, want) {
		t.Errorf("partitions of w and of z, moves, unassigned = %v, want %v", got, want)
	}
}

func TestByCPU(t *testing.T) {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "orders", Partitions: 8}, {Name: "payments", Partitions: 1}}}
	for _, cpus := range []int{1, 3} {
		data, _ := ByCPU{CPUs: cpus}.UserData(nil)
		g.Members = append(g.Members,
			strategy.Member{ID: fmt.Sprint("m", cpus), Topics: []string{"orders", "payments"}, UserData: data})
	}
	table, _ := strategy.Tabulate(g)
	for _, inner := range []strategy.Assignor{byCount, byLoad} {
		a, err := ByCPU{Inner: inner}.Assign(t.Context(), g)
		if err != nil || a.Count("m1") != 2 || a.Count("m3") != 6 || len(a.Unassigned) != 1 {
			t.Errorf("%+v, %v", a, err)
		}
		m, err := table.MeasureFor(t.Context(), ByCPU{Inner: inner}, &a)
		if err != nil || !m.Policy.Known || m.Policy.Regret != 0 {
			t.Errorf("%+v, %v", m, err)
		}
	}
}

func TestManualShowsThisCode(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	files, _ := filepath.Glob("*.go")
	var source strings.Builder
	for _, file := range files {
		source.WriteString(read(file))
	}
	pages := read("../../docs/assign/write-an-assignor.md") + read("../../docs/assign/read-inputs.md") +
		read("../../docs/reference/assignors.md")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(pages, -1)
	if len(blocks) == 0 {
		t.Fatal("the pages have no code, want some")
	}
	for _, block := range blocks {
		wholeFile := strings.Contains(block[1], "\npackage main\n") // package cli compiles those
		if !wholeFile && !strings.Contains(source.String(), block[1]) {
			t.Errorf("not in this package:\n%s", block[1])
		}
	}
}

func TestFewestKeepsEachTopicEven(t *testing.T) {
	const text = "topics: {a: 6, b: 6}\nmembers: [x, y]\nevents: [{join: w}, {grow: {b: 13}}, {join: z}, {leave: x}]"
	s, err := simulation.Read("scenario.yaml", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	r, err := simulation.Run(t.Context(), s, "fewest", byFunction)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range r.Steps {
		if m := step.Metrics; m.TopicSkew > 1 || m.Skew > 1 {
			t.Errorf("%s: topic skew, skew = %v, %v, want at most 1", step.Event, m.TopicSkew, m.Skew)
		}
	}
	if moves := r.Steps[1].Metrics.Voluntary; moves != 4 {
		t.Errorf("moves for the join = %d, want 4", moves)
	}
}
