package consumer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestSpacesAroundBrokersAreIgnored(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config(startCluster(t, embedded.Topic{Name: "orders", Partitions: 1}).Addrs(), "g", "orders")
		cfg.Brokers = []string{" " + cfg.Brokers[0]}
		start(t, "a", cfg, nil).WaitOwned(1)
	})
}

// Each first mistake gets one error, which names its remedy.
func TestFirstMistakes(t *testing.T) {
	type edit = func(*consumer.Config)
	brokers := func(list ...string) edit { return func(c *consumer.Config) { c.Brokers = list } }
	topic := func(name string) edit { return func(c *consumer.Config) { c.Topics = []string{name} } }
	startAt := func(s callbacks.Start) edit { return func(c *consumer.Config) { c.Start = s } }
	assignors := func(list ...strategy.Assignor) edit { return func(c *consumer.Config) { c.Assignors = list } }
	for name, c := range map[string]struct {
		mistake edit
		want    string
	}{
		"brokers in one string": {brokers("a:9092,b:9092"), "give each address its own element"},
		"broker as a URL":       {brokers("SASL_SSL://a:9092"), `leave out "SASL_SSL://"`},
		"topics in one string":  {topic("orders,payments"), "give each topic its own element"},
		"pattern as a topic":    {topic("orders.*"), "a regular expression belongs in Pattern.Match"},
		"glob as a pattern": {
			func(c *consumer.Config) { c.Pattern.Match = []string{"*-orders"} }, "write .* for any text",
		},
		"seconds without a unit": {
			func(c *consumer.Config) { c.SessionTimeout = 30 }, "write a unit, as in 30 * time.Second",
		},
		"milliseconds without a unit": {
			func(c *consumer.Config) { c.RebalanceTimeout = 60000 }, "as in 60000 * time.Millisecond",
		},
		"session shorter than the default heartbeat": {
			func(c *consumer.Config) { c.SessionTimeout = 2 * time.Second }, "ideally a third of it or less",
		},
		"offset without From": {startAt(callbacks.Start{Offset: 5}), "set From to callbacks.FromOffset"},
		"time without From":   {startAt(callbacks.Start{Time: time.Unix(1, 0)}), "set From to callbacks.FromTimestamp"},
		"Sarama's offset": {
			startAt(callbacks.Start{From: callbacks.FromOffset, Offset: sarama.OffsetNewest}), "use FromLatest",
		},
		"Sarama's config as a literal": {
			func(c *consumer.Config) { c.Sarama = &sarama.Config{ClientID: "billing"} },
			"start from sarama.NewConfig()",
		},
		"no assignors":         {assignors([]strategy.Assignor{}...), "list one, or leave it nil"},
		"wrapped nil assignor": {assignors(strategy.Cooperative(nil)), "Assignors[0] is nil"},
		"one assignor twice":   {assignors(sticky.Assignor{}, sticky.Assignor{}), "remove or rename one"},
		"capacity with eager sticky": {
			func(c *consumer.Config) { c.Assignors, c.Capacity = []strategy.Assignor{sticky.Assignor{}}, 2 },
			"strategy.Cooperative(sticky.Assignor{})",
		},
		"assignor under KIP-848": {
			func(c *consumer.Config) {
				c.Assignors, c.GroupProtocol = []strategy.Assignor{sticky.Assignor{}}, consumer.GroupProtocolConsumer
			},
			"unset it, or use the classic protocol",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"orders"}}
			c.mistake(&cfg)
			_, err := consumer.New(cfg)
			got := fmt.Sprint(err)
			if !strings.Contains(got, c.want) || strings.Contains(got, "\n") {
				t.Errorf("New = %q, want one line with %q", got, c.want)
			}
		})
	}
}
