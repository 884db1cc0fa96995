package saramawrap_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/consumer/saramawrap/metrics"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestConstructorsRefuseBadOptions(t *testing.T) {
	type options = saramawrap.Options
	r := newRig(t, 1, 0)
	one := []strategy.Assignor{roundrobin.Assignor{}}
	stickyName := []strategy.Assignor{sticky.Assignor{}}
	metricsOf := func(group string) saramawrap.Metrics { return metrics.New(metrics.Config{Group: group}) }
	tests := map[string]struct {
		options    options
		configured sarama.BalanceStrategy // in Sarama's Config
		adjust     func(*sarama.Config)
		want       string
	}{
		"the same name once cooperative": {
			options:    options{Assignors: append(one, strategy.Cooperative(one[0]))},
			configured: sarama.NewBalanceStrategyCooperativeSticky(),
			want:       "two assignors have the name",
		},
		"only Bridge":   {options: options{Bridge: true}, want: "need Assignors"},
		"only Labels":   {options: options{Labels: map[string]string{"tier": "gold"}}, want: "need Assignors"},
		"only Capacity": {options: options{Capacity: 2}, want: "need Assignors"},
		"only Rack":     {options: options{Rack: "a"}, want: "need Assignors"},
		"only Signals":  {options: options{Signals: strategy.Signals{Interval: time.Second}}, want: "needs Assignors"},
		"only Metrics":  {options: options{Metrics: metricsOf(r.name)}, want: "needs Assignors"},
		"Metrics of another group": {
			options: options{Assignors: one, Metrics: metricsOf("audit")}, want: "does not match",
		},
		"a signal without a name": {
			options: options{Assignors: one, Signals: strategy.Signals{Measure: []strategy.Signal{{}}}},
			want:    "saramawrap: Signals.Measure[0] has no name",
		},
		"load": {options: options{Assignors: []strategy.Assignor{load.Assignor{}}}, want: "only packages consumer and"},
		"load as a fallback": {
			options: options{Assignors: []strategy.Assignor{strategy.Fallback(one[0], load.Assignor{})}},
			want:    "needs the signal load_",
		},
		"a signal without a source": {
			options: options{Assignors: r.newPolicy("partition.signals.closed == 0").member("").Assignors},
			want:    "needs the signal closed: no function measures this signal; add one to the option Signals.Measure",
		},
		"instance ids": {
			options: options{Assignors: r.newPolicy(`member.instance != ""`).member("").Assignors},
			adjust:  func(c *sarama.Config) { c.Version = sarama.V2_3_0_0 },
			want:    "needs a Version of 2.4",
		},
		"too much user data": {
			options: options{Assignors: one},
			adjust:  func(c *sarama.Config) { c.Consumer.Group.Member.UserData = make([]byte, 64<<10) },
			want:    "Member.UserData has 65536 bytes",
		},

		"nil assignor":      {options: options{Assignors: []strategy.Assignor{nil}}, want: "Assignors[0] is nil"},
		"repeated name":     {options: options{Assignors: append(one, one...)}, want: "two assignors have the name"},
		"negative Capacity": {options: options{Assignors: one, Capacity: -1}, want: "capacity -1"},
		"sticky, Capacity":  {options: options{Assignors: stickyName, Capacity: 2}, want: "sticky?cooperative"},
		"sticky, Rack":      {options: options{Assignors: stickyName, Rack: "a"}, want: "Rack does not work"},
	}
	for name, test := range tests {
		config := r.config()
		if test.configured != nil {
			config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{test.configured}
		}
		if test.adjust != nil {
			test.adjust(config)
		}
		client, err := sarama.NewClient(r.addrs, config)
		r.must(err)

		results := map[string]error{}
		_, results["NewConsumerGroup"] = test.options.NewConsumerGroup(r.addrs, r.name, config)
		_, results["NewConsumerGroupFromClient"] = test.options.NewConsumerGroupFromClient(r.name, client)
		_, results["Attach"] = test.options.Attach(r.addrs, r.name, config)

		for constructor, err := range results {
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: %s = %v, want an error with %q", name, constructor, err, test.want)
			}
		}
		r.must(client.Close())
	}
}

func TestAttachRefusesCallbacksInACooperativeGroup(t *testing.T) {
	config := sarama.NewConfig()
	cooperatively(setup{}).adjust(config)
	options := saramawrap.Options{Callbacks: callbacks.Funcs{}}

	_, err := options.Attach([]string{embeddedtest.Nobody(t)}, "billing", config)

	if want := "cannot use Callbacks with cooperative strategies"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Attach = %v, want an error with %q", err, want)
	}
}

func TestCallerKeepsConfigAndClient(t *testing.T) {
	r := newRig(t, 1, 0)
	config := r.config()
	config.Consumer.Group.Rebalance.Strategy = sarama.NewBalanceStrategyRoundRobin()
	before := config.Consumer.Group
	client, err := sarama.NewClient(r.addrs, config)
	r.must(err)
	defer client.Close()

	options := saramawrap.Options{
		Assignors: []strategy.Assignor{sticky.Assignor{}}, Callbacks: callbacks.Funcs{},
		Logger: slog.New(slog.DiscardHandler),
	}
	own, err := options.NewConsumerGroup(r.addrs, r.name, config)
	r.must(err)
	shared, err := options.NewConsumerGroupFromClient(r.name, client)
	r.must(err)

	for _, group := range []sarama.ConsumerGroup{own, shared} {
		ctx, cancel := context.WithCancel(t.Context())
		r.must(group.Consume(ctx, []string{r.name}, printer{cancel}))
		described, err := embeddedtest.Admin(t, r.cluster).DescribeConsumerGroups([]string{r.name})
		r.must(err)
		if got := described[0].Protocol; got != "sticky" {
			t.Errorf("the group's protocol = %q, want sticky", got)
		}

		r.must(errors.Join(group.Close(), group.Close()))
		if err := group.Consume(t.Context(), []string{r.name}, nil); !errors.Is(err, sarama.ErrClosedConsumerGroup) {
			t.Errorf("Consume after Close = %v, want ErrClosedConsumerGroup", err)
		}
	}

	if !reflect.DeepEqual(config.Consumer.Group, before) {
		t.Errorf("Consumer.Group = %+v, want it unchanged: %+v", config.Consumer.Group, before)
	}
	if client.Closed() {
		t.Error("the caller's client is closed, want it open")
	}
}
