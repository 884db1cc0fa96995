package consumer_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// validConfig returns a configuration that New accepts. New does not connect.
func validConfig() consumer.Config { return config([]string{"127.0.0.1:1"}, "g", "orders") }

// A configEdit changes a valid configuration.
type configEdit = func(*consumer.Config)

func withBrokers(list ...string) configEdit  { return func(c *consumer.Config) { c.Brokers = list } }
func withTopics(list ...string) configEdit   { return func(c *consumer.Config) { c.Topics = list } }
func withStart(s callbacks.Start) configEdit { return func(c *consumer.Config) { c.Start = s } }

// withAssignors sets a list that is not nil, even if it is empty.
func withAssignors(list ...strategy.Assignor) configEdit {
	return func(c *consumer.Config) { c.Assignors = append([]strategy.Assignor{}, list...) }
}

func measureNothing(context.Context, []strategy.Member) (map[string]float64, error) { return nil, nil }

func TestNewNamesEveryInvalidSetting(t *testing.T) {
	tests := map[string]struct {
		edit configEdit
		want []string // parts of the error
	}{
		"empty configuration": {
			edit: func(c *consumer.Config) { *c = consumer.Config{} },
			want: []string{"Config.Group", "Config.Brokers", "Config.Topics"},
		},
		"invalid topic names": {
			edit: withTopics("or ders", ""),
			want: []string{`invalid topic name "or ders"`, `invalid topic name ""`},
		},
		"address without a port": {
			edit: withBrokers("localhost", "localhost:9092", "[::1]:9092"),
			want: []string{`invalid address "localhost"; use host:port`},
		},
		"no assignors": {
			edit: withAssignors(),
			want: []string{"Assignors is empty"},
		},
		"nil assignor": {
			edit: withAssignors(nil),
			want: []string{"Assignors[0] is nil"},
		},
		"one assignor twice": {
			edit: withAssignors(sticky.Assignor{}, sticky.Assignor{}),
			want: []string{`two assignors have the name "sticky"`},
		},
		"negative capacity": {
			edit: func(c *consumer.Config) { c.Capacity = -1 },
			want: []string{"Capacity is -1"},
		},
		"unknown LeaveOnClose": {
			edit: func(c *consumer.Config) { c.LeaveOnClose = 9 },
			want: []string{"LeaveOnClose value 9"},
		},
		"unknown Commits": {
			edit: func(c *consumer.Config) { c.Commits = 9 },
			want: []string{"Commits value 9"},
		},
		"unknown OutOfRange": {
			edit: func(c *consumer.Config) { c.OutOfRange = 9 },
			want: []string{"OutOfRange value 9"},
		},
		"unknown Failure.Then": {
			edit: func(c *consumer.Config) { c.Failure.Then = 9 },
			want: []string{"invalid Failure.Then value 9"},
		},
		"start offset without From": {
			edit: withStart(callbacks.Start{Offset: 7}),
			want: []string{"set From to callbacks.From"},
		},
		"negative start offset": {
			edit: withStart(callbacks.Start{From: callbacks.FromOffset, Offset: -7}),
			want: []string{"Start: "},
		},
		"negative and tiny timeouts": {
			edit: func(c *consumer.Config) { c.SessionTimeout, c.CloseTimeout = -1, 1 },
			want: []string{"SessionTimeout is -1ns", "CloseTimeout is 1ns"},
		},
		"heartbeat as long as the session": {
			edit: func(c *consumer.Config) { c.SessionTimeout, c.HeartbeatInterval = time.Second, time.Second },
			want: []string{"HeartbeatInterval 1s must be shorter than SessionTimeout 1s"},
		},
		"StalledAfter as short as a fetch": {
			edit: func(c *consumer.Config) { c.StalledAfter = 500 * time.Millisecond },
			want: []string{"Consumer.MaxWaitTime, 500ms"},
		},
		"negative buffer": {
			edit: func(c *consumer.Config) { c.Buffer = -1 },
			want: []string{"PartitionBuffer and Buffer"},
		},
		"old Kafka version": {
			edit: func(c *consumer.Config) {
				c.Sarama = sarama.NewConfig()
				c.Sarama.Version = sarama.V2_3_0_0
			},
			want: []string{"the minimum is 2.4.0"},
		},
		"empty Sarama configuration": {
			edit: func(c *consumer.Config) { c.Sarama = &sarama.Config{} },
			want: []string{"Config.Sarama"},
		},
		"a signal without a source": {
			edit: func(c *consumer.Config) {
				policy, _ := rules.New(rules.Config{Name: "active", Spread: "partition.active"})
				c.Assignors = []strategy.Assignor{policy}
			},
			want: []string{"needs the signal active", "Signals.Measure"},
		},
		"invalid signals": {
			edit: func(c *consumer.Config) {
				c.Signals = consumer.Signals{Interval: 1, Timeout: -1, MaxAge: -1, Measure: []consumer.Signal{
					{},
					{Name: "cpu"},
					{Name: "cpu", Members: measureNothing},
					{Name: "uptime", Members: measureNothing},
					{Name: "lag", Members: measureNothing},
				}}
			},
			want: []string{
				"Interval is 1ns", "Timeout is -1ns", "MaxAge is -1ns",
				"Measure[0] has no name",
				`"cpu" needs exactly one of`,
				`two signals with the name "cpu"`,
				`report "uptime" themselves`,
				`"lag" names a partition signal`,
			},
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := validConfig()
			test.edit(&cfg)

			_, err := consumer.New(cfg)

			for _, want := range test.want {
				if !mentions(err, want) {
					t.Errorf("New() = %v, want an error with %q", err, want)
				}
			}
		})
	}
}

func TestNewAcceptsTheLongestSignalInterval(t *testing.T) {
	cfg := validConfig()
	cfg.Signals.Interval = math.MaxInt64

	if _, err := consumer.New(cfg); err != nil {
		t.Errorf("New() = %v, want nil", err)
	}
}

// Each beginner's mistake gets one error, which names its remedy.
func TestNewSuggestsAFixForCommonMistakes(t *testing.T) {
	tests := map[string]struct {
		mistake configEdit
		want    string
	}{
		"brokers in one string": {mistake: withBrokers("a:9092,b:9092"), want: "give each address its own element"},
		"broker as a URL":       {mistake: withBrokers("SASL_SSL://a:9092"), want: `leave out "SASL_SSL://"`},
		"topics in one string":  {mistake: withTopics("orders,payments"), want: "give each topic its own element"},
		"pattern as a topic": {
			mistake: withTopics("orders.*"),
			want:    "a regular expression belongs in Pattern.Match",
		},
		"glob as a pattern": {
			mistake: func(c *consumer.Config) { c.Pattern.Match = []string{"*-orders"} },
			want:    "write .* for any text",
		},
		"seconds without a unit": {
			mistake: func(c *consumer.Config) { c.SessionTimeout = 30 },
			want:    "write a unit, as in 30 * time.Second",
		},
		"milliseconds without a unit": {
			mistake: func(c *consumer.Config) { c.RebalanceTimeout = 60000 },
			want:    "as in 60000 * time.Millisecond",
		},
		"session shorter than the default heartbeat": {
			mistake: func(c *consumer.Config) { c.SessionTimeout = 2 * time.Second },
			want:    "ideally a third of it or less",
		},
		"offset without From": {
			mistake: withStart(callbacks.Start{Offset: 5}),
			want:    "set From to callbacks.FromOffset",
		},
		"time without From": {
			mistake: withStart(callbacks.Start{Time: time.Unix(1, 0)}),
			want:    "set From to callbacks.FromTimestamp",
		},
		"Sarama's offset": {
			mistake: withStart(callbacks.Start{From: callbacks.FromOffset, Offset: sarama.OffsetNewest}),
			want:    "use FromLatest",
		},
		"Sarama's config as a literal": {
			mistake: func(c *consumer.Config) { c.Sarama = &sarama.Config{ClientID: "billing"} },
			want:    "start from sarama.NewConfig()",
		},
		"no assignors":         {mistake: withAssignors(), want: "list one, or leave it nil"},
		"wrapped nil assignor": {mistake: withAssignors(strategy.Cooperative(nil)), want: "Assignors[0] is nil"},
		"one assignor twice": {
			mistake: withAssignors(sticky.Assignor{}, sticky.Assignor{}),
			want:    "remove or rename one",
		},
		"capacity with eager sticky": {
			mistake: func(c *consumer.Config) {
				c.Assignors = []strategy.Assignor{sticky.Assignor{}}
				c.Capacity = 2
			},
			want: "strategy.Cooperative(sticky.Assignor{})",
		},
		"assignor under KIP-848": {
			mistake: func(c *consumer.Config) {
				c.Assignors = []strategy.Assignor{sticky.Assignor{}}
				c.GroupProtocol = consumer.GroupProtocolConsumer
			},
			want: "unset it, or use the classic protocol",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"orders"}}
			test.mistake(&cfg)

			_, err := consumer.New(cfg)

			if !mentions(err, test.want) || mentions(err, "\n") {
				t.Errorf("New() = %q, want one line with %q", err, test.want)
			}
		})
	}
}
