package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A clientKind says how the members of one client appear in Kafka's tables.
type clientKind struct {
	name     string
	clientID func(pod, thread int) string
	models   []string // of its assignors
	// brokerID makes a KIP-848 member ID of 20 given characters. It is nil for
	// the classic protocol.
	brokerID func(random string) string
}

func constantID(id string) func(int, int) string { return func(int, int) string { return id } }

var clientKinds = []clientKind{
	{
		name:     "Java",
		clientID: func(_, thread int) string { return fmt.Sprint("consumer-g-", thread+1) },
		models:   []string{"range-even", "roundrobin"},
	},
	{name: "librdkafka", clientID: constantID("rdkafka"), models: []string{"range-even", "roundrobin"}},
	{
		name: "Sarama", clientID: constantID("sarama"),
		models: []string{"range-even", "sarama-roundrobin", "sarama-1.63-roundrobin"},
	},
	{
		name: "kafka-go",
		clientID: func(pod, _ int) string {
			return fmt.Sprintf("app@web-7d9f8-b2x4%c (github.com/segmentio/kafka-go)", "bcdfg"[pod])
		},
		models: []string{"kafka-go-range", "kafka-go-roundrobin"},
	},
	{
		name: "franz-go", clientID: constantID("kgo"), models: []string{"broker-range"},
		brokerID: func(random string) string { return "Q" + random + "w==" },
	},
	{
		name: "librdkafka", clientID: constantID("rdkafka"), models: []string{"broker-range"},
		brokerID: func(random string) string { return "Q+" + random },
	},
}

// A drawnGroup is a group as Kafka's tools print it, and what is true of it.
type drawnGroup struct {
	file   string
	kind   clientKind
	pods   int
	static bool
	loads  []int
	// modelled is false if one member has everything, whatever its strategy.
	modelled bool
}

func drawRealGroup(t *rapid.T, dir string) drawnGroup {
	drawn := drawnGroup{
		file: filepath.Join(dir, "group.txt"),
		kind: rapid.SampledFrom(clientKinds).Draw(t, "client"),
		pods: rapid.IntRange(2, 4).Draw(t, "pods"),
	}
	threads := rapid.IntRange(1, 3).Draw(t, "threads")
	drawn.static = drawn.kind.name == "Java" && rapid.Bool().Draw(t, "static")
	drawn.modelled = rapid.IntRange(0, 4).Draw(t, "hoards") < 4

	var group strategy.Group
	for i := range rapid.IntRange(1, 4).Draw(t, "topics") {
		partitions := rapid.Int32Range(1, 13).Draw(t, "partitions")
		group.Topics = append(group.Topics, strategy.Topic{Name: fmt.Sprint("t", i), Partitions: partitions})
	}

	// Each member's place in the order of IDs is random, as its UUID is.
	var rows []string
	for i, place := range rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}[:drawn.pods*threads]).
		Draw(t, "order") {
		pod := i / threads
		clientID := drawn.kind.clientID(pod, i%threads)
		member := strategy.Member{ID: fmt.Sprintf("%s-%08x-0b1d-4c3e-9f20-5d6e7f000001", clientID, place)}
		instance := "-"
		switch {
		case drawn.kind.brokerID != nil:
			member.ID = drawn.kind.brokerID(fmt.Sprintf("%020x", place))
		case drawn.static:
			instance = fmt.Sprint("web-", i)
			member.InstanceID = instance
			member.ID = fmt.Sprintf("%s-%08x-0b1d-4c3e-9f20-5d6e7f000001", instance, place)
		}
		group.Members = append(group.Members, member)
		rows = append(rows, fmt.Sprintf("g\t%s\t%s\t/192.0.2.%d\t%s", member.ID, instance, pod+1, clientID))
	}

	model, err := specs.Parse(rapid.SampledFrom(drawn.kind.models).Draw(t, "model"))
	if err != nil {
		t.Fatalf("Parse = %v, want no error", err)
	}
	start := simulation.Scenario{Group: group}
	if !drawn.modelled {
		start.Group.Members = group.Members[:1]
	}
	result, err := simulation.Run(t.Context(), &start, "", model)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}

	// Kafka aligns the columns, without which kafka-go's IDs would be ambiguous.
	var text bytes.Buffer
	table := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	fmt.Fprintln(table, "GROUP\tCONSUMER-ID\tGROUP-INSTANCE-ID\tHOST\tCLIENT-ID\t#PARTITIONS\tASSIGNMENT")
	for i, member := range group.Members {
		owned := result.Steps[0].Assignment.Members[member.ID]
		drawn.loads = append(drawn.loads, strategy.Count(owned))
		fmt.Fprintf(table, "%s\t%d\t%s\n", rows[i], strategy.Count(owned), assignmentCell(owned))
	}
	_ = table.Flush() // a buffer cannot fail
	fmt.Fprintf(&text, "\nGROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS\ng b:9092 (1) %s Stable %d\n",
		model.Name(), len(rows))

	if err := os.WriteFile(drawn.file, text.Bytes(), 0o600); err != nil {
		t.Fatalf("WriteFile = %v, want no error", err)
	}
	return drawn
}

// assignmentCell formats partitions as kafka-consumer-groups does.
func assignmentCell(owned []strategy.TopicPartitions) string {
	if len(owned) == 0 {
		return "-"
	}

	var topics []string
	for _, tp := range owned {
		numbers := strings.ReplaceAll(strings.Trim(fmt.Sprint(tp.Partitions), "[]"), " ", ",")
		topics = append(topics, tp.Topic+"("+numbers+")")
	}
	return strings.Join(topics, ", ")
}

func (d drawnGroup) isBalanced() bool { return slices.Max(d.loads)-slices.Min(d.loads) <= 1 }

func (d drawnGroup) idle() (count int) {
	for _, load := range d.loads {
		if load == 0 {
			count++
		}
	}
	return count
}

// outputOf runs a command without wrapping its lines, and returns standard output.
func outputOf(t *rapid.T, args ...string) string {
	var stdout, stderr bytes.Buffer
	code := Main(t.Context(), args, Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr, Width: 1000})
	if code != 0 {
		t.Fatalf("%s exits with %d, want 0: %s", args, code, &stderr)
	}
	return stdout.String()
}

type groupFacts struct {
	Members, Static, Pods, Idle int
	Loads                       struct {
		Min, Max int
		Balanced bool
	}
	Protocol string
	Clients  []string
	Assumed  []string
}

// want returns the description of the group, without the assumptions, and the
// phrases that people must see.
func (d drawnGroup) want() (want groupFacts, phrases []string) {
	want = groupFacts{
		Members: len(d.loads), Pods: d.pods, Idle: d.idle(), Protocol: "classic", Clients: []string{d.kind.name},
	}
	want.Loads.Min = slices.Min(d.loads)
	want.Loads.Max = slices.Max(d.loads)
	want.Loads.Balanced = d.isBalanced()

	membership := "dynamic"
	if d.static {
		membership = "static"
		want.Static = want.Members
	}
	if d.kind.brokerID != nil {
		want.Protocol = "consumer"
	}

	phrases = []string{
		fmt.Sprintf("%d %s members", want.Members, membership), want.Protocol + " protocol", "client " + d.kind.name,
		"balanced, with ",
	}
	if !d.isBalanced() {
		phrases = append(phrases, "unbalanced, with ")
	}
	if d.pods < want.Members {
		phrases = append(phrases, fmt.Sprintf("in %d pods of %d", d.pods, want.Members/d.pods))
	}
	if want.Idle > 1 {
		phrases = append(phrases, fmt.Sprintf("%d members are idle", want.Idle))
	}
	return want, phrases
}

func TestEveryOutputOpensWithTheDescription(t *testing.T) {
	dir := t.TempDir()
	pagePath := filepath.Join(dir, "page.html")
	commands := []string{
		"simulate --deploy *", "simulate --join 1 -s sticky", "simulate --join 1 --failover",
		"bench -w herd --seeds 1",
	}

	rapid.Check(t, func(t *rapid.T) {
		drawn := drawRealGroup(t, dir)
		args := append(strings.Fields(rapid.SampledFrom(commands).Draw(t, "command")), "--import", drawn.file)
		want, phrases := drawn.want()

		text := outputOf(t, append(args, "--html", pagePath)...)
		var document struct{ Description groupFacts }
		err := json.NewDecoder(strings.NewReader(outputOf(t, append(args, "-o", "json")...))).Decode(&document)
		if err != nil {
			t.Fatalf("Decode = %v, want no error", err)
		}
		page, err := os.ReadFile(pagePath)
		if err != nil {
			t.Fatalf("ReadFile = %v, want no error", err)
		}

		want.Assumed = document.Description.Assumed
		if got := fmt.Sprintf("%+v", document.Description); got != fmt.Sprintf("%+v", want) {
			t.Errorf("description in JSON = %s, want %+v", got, want)
		}

		opening, _, _ := strings.Cut(text, "\n\n")
		for _, phrase := range append(phrases, want.Assumed...) {
			if !strings.Contains(opening, phrase) {
				t.Errorf("the report opens with %q, want %q in it", opening, phrase)
			}
			if !strings.Contains(html.UnescapeString(string(page)), phrase) {
				t.Errorf("the page lacks %q, want it there", phrase)
			}
		}
		if drawn.isBalanced() && strings.Contains(opening, "unbalanced") {
			t.Errorf("the report opens with %q, want loads of %v to be balanced", opening, drawn.loads)
		}
	})
}

var (
	summaryLine = regexp.MustCompile(
		`(?m)^\S+: (?:(?:about )?\d+ to )?(\d+) (?:of \d+ partitions? moves?|moves?)` +
			`(?: at the start| in \d+ rebalances?)?(?:, depending on random member IDs)? \(([^)]*)\)`)
	partOfMoves = regexp.MustCompile(`(?:^|[,:] )(\d+) `)
	// presentBalance matches a summary that calls the loads balanced without a change.
	presentBalance = regexp.MustCompile(`(?m)^\S+: \d+ partitions? on \d+ members, skew \d+, balanced`)
)

func TestSummariesAddUpAndDoNotHideThePresent(t *testing.T) {
	dir := t.TempDir()
	events := []string{"", "--deploy *", "--join 2", "--leave 192.0.2.1", "--restart 192.0.2.2 --join 1"}

	rapid.Check(t, func(t *rapid.T) {
		drawn := drawRealGroup(t, dir)
		event := rapid.SampledFrom(events).Draw(t, "event")
		strategies := rapid.SampledFrom([]string{"", "-s range,roundrobin,sticky"}).Draw(t, "strategies")

		text := outputOf(t, append(strings.Fields("simulate "+event+" "+strategies), "--import", drawn.file)...)

		for _, line := range summaryLine.FindAllStringSubmatch(text, -1) {
			sum := 0
			for _, part := range partOfMoves.FindAllStringSubmatch(line[2], -1) {
				count, _ := strconv.Atoi(part[1])
				sum += count
			}
			if sum > 0 && strconv.Itoa(sum) != line[1] { // "all needed" has no parts
				t.Errorf("the parts of %q add up to %d, want the total", line[0], sum)
			}
		}
		if line := presentBalance.FindString(text); line != "" && !drawn.isBalanced() {
			t.Errorf("summary = %q, want no balance for loads of %v", line, drawn.loads)
		}
		if drawn.modelled && strings.Contains(text, "does not reproduce") {
			t.Errorf("report = %s\nwant a model that reproduces the group", text)
		}
	})
}

var praise = regexp.MustCompile(`(\S+) (?:did, and so )?would do better`)

func TestFewerMovesNeverOutrankBalance(t *testing.T) {
	dir := t.TempDir()

	rapid.Check(t, func(t *rapid.T) {
		drawn := drawRealGroup(t, dir)
		workload := rapid.SampledFrom([]string{"herd", "rolling/one", "autoscale/any"}).Draw(t, "workload")
		args := []string{"bench", "--import", drawn.file, "-w", workload, "--seeds", "1"}

		text := outputOf(t, args...)
		regrets := map[string]float64{}
		own := ""
		for line := range strings.Lines(outputOf(t, append(args, "-o", "json")...)) {
			var result struct {
				bench.Result
				Own *struct{} `json:"own_strategy"`
			}
			if err := json.Unmarshal([]byte(line), &result); err != nil {
				t.Fatalf("Unmarshal = %v, want no error", err)
			}
			regrets[result.Strategy] = result.Total.Regret
			if result.Own != nil {
				own = result.Strategy
			}
		}

		// sticky is always among the strategies, and always balanced.
		best := own
		if match := praise.FindStringSubmatch(text); match != nil && match[1] != "here" {
			best = match[1]
		}
		if regret, ran := regrets[best]; !ran || regret > 0 {
			t.Errorf("the verdict is for %q, with regret %v, want a balanced strategy:\n%s", best, regret, text)
		}
	})
}

func TestDoubtStandsOnceForOneReader(t *testing.T) {
	args := strings.Fields("simulate --topics t=4 --members 2 -s sticky?host=absent")
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatalf("Create = %v, want no error", err)
	}
	defer log.Close()

	var terminal, apart bytes.Buffer
	Main(t.Context(), args, Streams{Out: &terminal, Err: &terminal, OutTerminal: true, ErrTerminal: true})
	Main(t.Context(), args, Streams{Out: &apart, Err: &apart, ErrTerminal: true})
	Main(t.Context(), args, Streams{Out: log, Err: log})
	logged, _ := os.ReadFile(log.Name())

	for _, test := range []struct {
		name, text string
		want       int
	}{
		{name: "a terminal", text: terminal.String(), want: 1},
		{name: "one file", text: string(logged), want: 1},
		{name: "output that is redirected", text: apart.String(), want: 2},
	} {
		if got := strings.Count(test.text, "uses what is missing"); got != test.want {
			t.Errorf("with %s, the doubt stands %d times, want %d:\n%s", test.name, got, test.want, test.text)
		}
	}
}
