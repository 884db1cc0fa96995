package cli

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// lagReader gives the first member the partitions that have lag.
func lagReader(c strategy.Choice) *strategy.Member {
	lag := c.Group.Topics[0].Signals[strategy.SignalLag]
	if len(lag) > 0 && lag[c.Partition] > 0 {
		return c.Members[0]
	}
	return c.Members[int(c.Partition)%len(c.Members)]
}

var registerReaders = sync.OnceFunc(func() {
	for name, a := range map[string]strategy.Assignor{
		"undeclared": strategy.Choose("lag", lagReader),
		"declared":   strategy.WithSignals(strategy.Choose("lag", lagReader), strategy.SignalLag),
		"unguarded": strategy.Choose("lag", func(c strategy.Choice) *strategy.Member {
			return c.Members[int(c.Group.Topics[0].Signals[strategy.SignalLag][0])]
		}),
		"weighing": strategy.Choose("weighing", func(c strategy.Choice) *strategy.Member {
			return c.Members[min(len(c.Group.Topics[0].Weights), 1)]
		}),
	} {
		create := func(strategy.Spec) (strategy.Assignor, error) { return a, nil }
		strategy.Register(name, strategy.Definition{New: create})
	}
})

func TestPreviewsNameMissingInputs(t *testing.T) {
	registerReaders()
	dir := t.TempDir()
	const uncommitted = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n" +
		"g t 0 - 9 - a-1 /127.0.0.1 a\n"
	for name, text := range map[string]string{
		"lag.yaml":  "topics: {t: {partitions: 4, signals: {lag: [0, 9, 0, 0], rate: [1]}}}\nmembers: [a, b]",
		"none.txt":  uncommitted,
		"some.txt":  uncommitted + "g t 1 5 9 4 a-1 /127.0.0.1 a\n",
		"cost.yaml": "name: cost\nweight: partition.signals.cost",
		"group.json": `{"topics": {"t": 2}, "signals": {"lag": {"t": [0, 9]}}, ` +
			`"members": [{"id": "a", "topics": ["t"]}, {"id": "b", "topics": ["t"]}]}`,
	} {
		err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	const live = "simulate --brokers embedded --group billing --join 1 "
	for _, c := range []struct{ command, want string }{
		{"simulate DIR/lag.yaml -s undeclared",
			"undeclared: input missing (undeclared signal lag); without it, 4 partitions on 2 members, skew 0"},
		{"simulate DIR/lag.yaml -s declared", "declared: 4 partitions on 2 members, skew 2"},
		{"simulate DIR/lag.yaml -s sticky", "sticky: 4 partitions on 2 members, skew 0"},
		{"simulate DIR/lag.yaml -s unguarded", "undeclared signal lag (declare signals with strategy.WithSignals"},
		{"simulate DIR/lag.yaml -s undeclared -o json", "strategy undeclared reads the signal lag"},
		{"simulate DIR/lag.yaml -s undeclared --assert skew==0", "doubt: strategy undeclared reads the signal lag"},
		{"explain DIR/lag.yaml -s undeclared --topic t --partition 1", "The function of lag chose b"},
		{"assign DIR/group.json -s undeclared", "a live group would lack the undeclared signal lag"},
		{"assign DIR/group.json -s undeclared", `{"a":{"t":[0,1]},"b":{}}`},
		{"bench --workload DIR/lag.yaml --seeds 1 -s undeclared", "A live group measures no undeclared signal"},
		{"simulate --import DIR/none.txt -s declared", "declared: input missing (signal lag)"},
		{"simulate --import DIR/some.txt -s declared", "declared: input missing (the lag of 1 partition)"},
		{live + "-s rules:DIR/cost.yaml", "cost: input missing (signal cost); without it,"},
		{live + "-s weighing", "Strategy weighing reads weights, which are lags here."},
	} {
		args := strings.Fields(c.command)
		for i := range args {
			args[i] = strings.Replace(args[i], "DIR", dir, 1)
		}
		checkPrints(t, args, c.want)
	}
}

func TestUnknownLagIsNotZero(t *testing.T) {
	registerReaders()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	brokers := " --brokers " + strings.Join(cluster.Addrs(), ",")
	embeddedtest.Produce(t, cluster, "orders", 1, 50)
	member(t, cluster, "--commit none")
	awaitOutput(t, "group describe -o json --group g"+brokers, `"Stable"`, `"partitions":4`)
	checkPrints(t, strings.Fields("simulate --group g -s declared"+brokers), "declared: input missing (signal lag)")
	checkPrints(t, strings.Fields("simulate --group g --assert all(partitions,.lag<10)"+brokers), "lag has no value")
}

// checkPrints looks for words in a command's output, whatever its exit code.
func checkPrints(t *testing.T, args []string, want string) {
	t.Helper()
	var out, errs strings.Builder
	Main(t.Context(), args, Streams{Out: &out, Err: &errs})
	text := out.String() + errs.String()
	if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
		t.Errorf("%v printed:\n%s\nwant %q", args, text, want)
	}
}
