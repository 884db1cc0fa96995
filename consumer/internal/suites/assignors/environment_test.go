package assignors

import (
	"maps"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestFromEnvironment(t *testing.T) {
	cfg := consumer.Config{Rack: "r", Capacity: 3, Labels: map[string]string{"a": "b"}, InstanceID: "i", Group: "g"}
	if err := consumer.FromEnvironment(&cfg); err != nil || cfg.Rack != "r" || cfg.Capacity != 3 || len(cfg.Labels) != 1 || cfg.InstanceID != "i" {
		t.Errorf("nothing is set: %+v, %v", cfg, err)
	}
	for name, value := range map[string]string{"RACK": "north", "LABELS": " zone = n, tier=gold=1,x=", "CAPACITY": " 5", "INSTANCE_ID": "pod-1"} {
		t.Setenv("ASSIGNKIT_"+name, value)
	}
	if err := consumer.FromEnvironment(&cfg); err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"zone": "n", "tier": "gold=1", "x": ""}; cfg.Rack != "north" || cfg.Capacity != 5 || cfg.InstanceID != "pod-1" || cfg.Group != "g" || !maps.Equal(cfg.Labels, want) {
		t.Errorf("%+v", cfg)
	}

	for _, test := range []struct{ variable, value, want string }{
		{"LABELS", "zone", `"zone" is not KEY=VALUE`},
		{"LABELS", "a=b,", `"" is not KEY=VALUE`},
		{"LABELS", "=b", "is not KEY=VALUE"},
		{"LABELS", "a=b,a=c", `"a" is set twice`},
		{"LABELS", "a=" + strings.Repeat("x", 513), `label "a"`},
		{"LABELS", "a=\xff", `label "a"`},
		{"CAPACITY", "many", "must be a number, 1 or more"},
		{"CAPACITY", "0", "must be a number, 1 or more"},
		{"CAPACITY", "-1", "must be a number, 1 or more"},
		{"CAPACITY", "1048577", "must be a number, 1 or more"},
		{"CAPACITY", "4294967297", "must be a number, 1 or more"},
	} {
		t.Run(test.variable+"="+test.value[:min(len(test.value), 8)], func(t *testing.T) {
			t.Setenv("ASSIGNKIT_"+test.variable, test.value)
			var cfg consumer.Config
			err := consumer.FromEnvironment(&cfg)
			if err == nil || !strings.Contains(err.Error(), "ASSIGNKIT_"+test.variable) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%q is not in: %v", test.want, err)
			}
			if cfg.Rack != "" || cfg.Capacity != 0 || cfg.Labels != nil || cfg.InstanceID != "" {
				t.Errorf("it is changed: %+v", cfg)
			}
		})
	}
}

// Config.Rack overrides Sarama's RackID and reaches the assignor.
func TestRack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		l := &listener{Assignor: strategy.Cooperative(sticky.Assignor{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{l}
		cfg.Rack = "north"
		cfg.Sarama = cluster.Config("a")
		cfg.Sarama.RackID = "south"
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.rack != "north" {
			t.Errorf("rack %q", l.rack)
		}
	})
}
