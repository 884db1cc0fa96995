//go:build kafka

package kafkago

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const (
	groupID   = "billing"
	topic     = "orders"
	heartbeat = 200 * time.Millisecond // each rebalance waits for one
)

// A version is one release of the service.
type version string

const (
	before version = "kafka-go"
	bridge version = "bridge"
	after  version = "cooperative"
)

// A group runs the service's members on a real broker, while a producer writes
// numbered records to all partitions.
type group struct {
	t       *testing.T
	ctx     context.Context // ends when the test has waited too long
	brokers []string
	client  *kafkatest.Client
	members []*member // oldest first

	stopProducer func()
	changed      chan struct{} // wakes wait

	mu         sync.Mutex
	handled    []int // how often each record was handled, by its number
	unreadable int   // kafka-go's reports of a subscription that it cannot read
}

// A member is one process of the service. The group's mutex guards the fields
// after stop.
type member struct {
	version version
	stop    func()

	newest     int                     // the highest record number that it has handled, or -1
	rebalance  consumer.RebalanceEnded // the latest
	owned      int
	revokedAll bool
}

func newGroup(t *testing.T, partitions int32) *group {
	cluster := kafkatest.Start(t, kafkatest.Config{})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	g := &group{t: t, ctx: ctx, brokers: cluster.Addrs(), client: cluster.Client(), changed: make(chan struct{}, 1)}
	g.client.Create(t, topic, partitions)
	g.stopProducer = g.background("producer", func(ctx context.Context) error { return g.produce(ctx, partitions) })
	return g
}

// background calls run until stop is called or the test ends.
func (g *group) background(name string, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			g.t.Errorf("%s ended with %v, want nil", name, err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	g.t.Cleanup(stop)
	return stop
}

func (g *group) produce(ctx context.Context, partitions int32) error {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		var batch []*sarama.ProducerMessage
		g.update(func() {
			for p := range partitions {
				number := sarama.StringEncoder(strconv.Itoa(len(g.handled)))
				batch = append(batch, &sarama.ProducerMessage{Topic: topic, Partition: p, Value: number})
				g.handled = append(g.handled, 0)
			}
		})
		if err := g.client.Producer.SendMessages(batch); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

func (g *group) start(v version) {
	m := &member{version: v, newest: -1}
	g.members = append(g.members, m)
	process := func(value []byte) error {
		number, err := strconv.Atoi(string(value))
		if err != nil {
			return err
		}
		g.update(func() {
			g.handled[number]++
			m.newest = max(m.newest, number)
		})
		return nil
	}
	m.stop = g.background(string(v), func(ctx context.Context) error {
		if v == before {
			return Before(ctx, g.readerConfig(), process)
		}
		cfg := g.consumerConfig(m)
		if v == bridge {
			Bridge(&cfg)
		}
		return After(ctx, cfg, process)
	})
}

// readerConfig has kafka-go's defaults, apart from shorter waits.
func (g *group) readerConfig() kafka.ReaderConfig {
	return kafka.ReaderConfig{
		Brokers: g.brokers, GroupID: groupID, Topic: topic,
		HeartbeatInterval: heartbeat, JoinGroupBackoff: time.Second, MaxWait: time.Second,
		ErrorLogger: kafka.LoggerFunc(func(format string, args ...any) {
			if strings.Contains(fmt.Sprintf(format, args...), "unable to read metadata for member") {
				g.update(func() { g.unreadable++ })
			}
		}),
	}
}

func (g *group) consumerConfig(m *member) consumer.Config {
	return consumer.Config{
		Brokers: g.brokers, Group: groupID, Topics: []string{topic},
		HeartbeatInterval: heartbeat,
		Logger:            slog.New(slog.NewTextHandler(g.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if ended, ok := e.(consumer.RebalanceEnded); ok {
				g.update(func() { m.rebalance = ended })
			}
		}),
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				g.update(func() { m.owned += len(a.Added[0].Partitions) })
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				g.update(func() {
					m.owned -= len(r.Removed[0].Partitions)
					m.revokedAll = m.revokedAll || m.owned == 0
				})
				return nil
			},
		},
	}
}

func (g *group) stopOldest() {
	g.members[0].stop()
	g.members = g.members[1:]
}

// replaceOldest is one step of a rolling deploy.
func (g *group) replaceOldest(v version, protocol string) {
	g.t.Helper()
	g.stopOldest()
	g.start(v)
	g.settle(protocol)
}

// settle waits until all members consume under the protocol, and have handled
// all earlier records.
func (g *group) settle(protocol string) {
	g.t.Helper()
	// Records from before the newest member joined prove nothing about the
	// others, which may have left the group since.
	g.waitConsumes(g.members[len(g.members)-1], 0)
	produced := g.produced()
	for _, m := range g.members {
		g.waitConsumes(m, produced)
	}
	g.waitHandled(produced)
	g.wantProtocol(protocol)
	var versions []version
	for _, m := range g.members {
		versions = append(versions, m.version)
	}
	g.t.Logf("%v use %s: all members consume, no record is missing", versions, protocol)
}

// wantProtocol also checks that one of assignkit's members leads, if there is
// any.
func (g *group) wantProtocol(want string) {
	g.t.Helper()
	ours := slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return m.version == before })
	if len(ours) == 0 {
		groups, err := g.client.Admin.DescribeConsumerGroups([]string{groupID})
		if err != nil {
			g.t.Fatal(err)
		}
		if got := groups[0].Protocol; got != want {
			g.t.Fatalf("protocol = %q in state %s, want %q", got, groups[0].State, want)
		}
		return
	}
	// A cooperative group may still be between two rounds, and the broker then
	// describes it without a protocol.
	g.wait(func() error {
		leads := false
		for _, m := range ours {
			if got := m.rebalance.Assignor; got != want {
				return fmt.Errorf("protocol of %s = %q, want %q", m.version, got, want)
			}
			leads = leads || m.rebalance.Leader
		}
		if !leads {
			return fmt.Errorf("leader = %q, want one of assignkit's members", ours[0].rebalance.LeaderID)
		}
		return nil
	})
}

// finish ends the load, and waits for the last records.
func (g *group) finish() {
	g.t.Helper()
	g.stopProducer()
	g.waitHandled(g.produced())
	g.update(func() {
		repeats := 0
		for _, n := range g.handled {
			repeats += n - 1
		}
		g.t.Logf("%d records, %d repeats", len(g.handled), repeats)
	})
}

func (g *group) waitConsumes(m *member, from int) {
	g.t.Helper()
	g.wait(func() error {
		if m.newest < from {
			return fmt.Errorf("newest record of %s = %d, want at least %d", m.version, m.newest, from)
		}
		return nil
	})
}

func (g *group) waitHandled(records int) {
	g.t.Helper()
	g.wait(func() error {
		if missing := slices.Index(g.handled[:records], 0); missing >= 0 {
			return fmt.Errorf("first missing record = %d, want none of %d", missing, records)
		}
		return nil
	})
}

func (g *group) produced() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.handled)
}

func (g *group) unreadableReports() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.unreadable
}

// update calls f with the mutex held, and wakes wait.
func (g *group) update(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// wait blocks until pending returns nil. It calls pending with the mutex held,
// after each update.
func (g *group) wait(pending func() error) {
	g.t.Helper()
	for {
		g.mu.Lock()
		err := pending()
		g.mu.Unlock()
		if err == nil {
			return
		}
		select {
		case <-g.changed:
		case <-g.ctx.Done():
			g.t.Fatal(err)
		}
	}
}
