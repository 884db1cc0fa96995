package assignors

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A deadPlugin has constraints, and cannot start.
type deadPlugin struct{}

var errDeadPlugin = errors.New("exit status 1")

func (deadPlugin) Name() string { return "dead" }

func (deadPlugin) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errDeadPlugin
}

func (deadPlugin) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errDeadPlugin
}

// An unassignedWarning keeps the last log line about unassigned partitions.
type unassignedWarning struct {
	mu   sync.Mutex
	line string
}

func (w *unassignedWarning) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if strings.Contains(string(line), diagnose.UnassignedMessage) {
		w.line = string(line)
	}
	return len(line), nil
}

func (w *unassignedWarning) wantPluginFailure(t *testing.T) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if want := `hint="assignor dead failed (exit status 1)"`; !strings.Contains(w.line, want) {
		t.Errorf("the warning is %q, want %s in it", w.line, want)
	}
}

func TestUnassignedWarningNamesTheFailure(t *testing.T) {
	embeddedtest.RunVirtual(t, "Consumer", func(t *testing.T) {
		var warning unassignedWarning
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{deadPlugin{}}
		cfg.Logger = slog.New(slog.NewTextHandler(&warning, nil))

		start(t, "a", cfg, nil).Sees("unassigned partitions", func(e consumer.Event) bool {
			_, ok := e.(consumer.PartitionsUnassigned)
			return ok
		})

		warning.wantPluginFailure(t)
	})

	t.Run("saramawrap", func(t *testing.T) {
		var warning unassignedWarning
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		logger := slog.New(slog.NewTextHandler(&warning, nil))
		balancer := attachedStrategy(t, cluster, deadPlugin{}, logger)

		members := map[string]sarama.ConsumerGroupMemberMetadata{"a": {Topics: []string{"orders"}}}
		if _, err := balancer.Plan(members, map[string][]int32{"orders": {0, 1}}); err != nil {
			t.Fatal(err)
		}

		warning.wantPluginFailure(t)
	})
}

// attachedStrategy returns the strategy that Sarama would call for an assignor.
func attachedStrategy(
	t *testing.T, cluster *embedded.Cluster, a strategy.Assignor, logger *slog.Logger,
) sarama.BalanceStrategy {
	t.Helper()
	conf := cluster.Config("library")
	attachment, err := saramawrap.Options{Assignors: []strategy.Assignor{a}, Logger: logger}.
		Attach(cluster.Addrs(), "g", conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { attachment.Close() })
	return conf.Consumer.Group.Rebalance.GroupStrategies[0]
}
