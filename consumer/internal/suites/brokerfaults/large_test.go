package brokerfaults_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	tenants          = 30
	tenantPartitions = 20
)

func tenant(n int, partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: fmt.Sprint("tenant-", n), Partition: partition}
}

// A largeGroup reads 600 partitions by pattern, from their ends.
type largeGroup struct {
	*world
	setup setup
}

func withLargeGroup(t *testing.T, protocol consumer.GroupProtocol, test func(g *largeGroup)) {
	withLargeGroupOn(t, sim.Kafka, protocol, test)
}

func withLargeGroupOn(t *testing.T, service sim.Service, protocol consumer.GroupProtocol, test func(g *largeGroup)) {
	g := &largeGroup{}
	simulate(t, sim.Options{Service: service}, func(w *world) {
		g.world = w
		var old []sim.RecordID
		for n := range tenants {
			w.CreateTopic(tenant(n, 0).Topic, tenantPartitions)
			old = append(old, w.Produce(tenant(n, 3), 5)...)
		}
		g.setup = setup{maxWait: 5 * time.Second, config: consumer.Config{
			GroupProtocol: protocol, Start: latest,
			Topics: []string{}, Pattern: consumer.Pattern{Match: []string{"tenant-.*"}},
		}}
		test(g)
		w.expectSkipped(old)
	})
}

func (g *largeGroup) startMembers(n int) {
	for range n {
		g.start(g.setup)
	}
	time.Sleep(time.Minute)
}

func (g *largeGroup) listed() (partitions int) {
	for _, a := range g.apps {
		partitions += a.network.Traffic().Listed
	}
	return partitions
}

// expectRareListings watches an idle group of four members.
func (g *largeGroup) expectRareListings() {
	before := g.listed()
	time.Sleep(100 * time.Second)
	// Alone, each member would list all topics ten times. The samples of the
	// fetchers add less than one listing each.
	const want = 10 + 4*(2+1)
	if got := (g.listed() - before) / (tenants * tenantPartitions); got > want {
		g.t.Errorf("the group listed all partitions %d times, want at most %d", got, want)
	}
}

func (g *largeGroup) generation() int32 {
	ended := eventsOf[consumer.RebalanceEnded](g.apps[len(g.apps)-1])
	return ended[len(ended)-1].Generation
}

func (g *largeGroup) leader() *app {
	for _, a := range g.apps {
		ended := eventsOf[consumer.RebalanceEnded](a)
		if ended[len(ended)-1].Leader {
			return a
		}
	}
	g.t.Fatal("no member leads the group")
	return nil
}

// One member's handler may write to a partition whose owner is slow to begin.
func TestLargeGroupStartsBeforeAnyHandler(t *testing.T) {
	tune.Slow(t)
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		withLargeGroup(t, protocol, func(g *largeGroup) {
			first := g.start(g.setup)
			slow := g.start(g.setup)
			slow.network.Delay(kmsg.OffsetFetch, 900*time.Millisecond)
			g.within(time.Minute, first.consumer.Ready)
			var written []sim.RecordID
			for n := range int32(tenantPartitions) {
				written = append(written, g.Produce(tenant(7, n), 1)...)
			}
			g.expectHandled(time.Minute, written)
		})
	})
}

// The leader dies before it stores a start, and a follower's handler writes to the
// leader's partitions.
func TestLargeGroupKeepsTheStartsOfADeadLeader(t *testing.T) {
	withLargeGroup(t, consumer.GroupProtocolClassic, func(g *largeGroup) {
		s := g.setup
		s.wired = func(c *sim.Client) { c.Delay(kmsg.OffsetCommit, 2*time.Minute) }
		leader := g.start(s)
		time.Sleep(time.Second)
		follower := g.start(g.setup)
		g.within(time.Minute, follower.consumer.Ready)
		leader.crash()
		var written []sim.RecordID
		for n := range int32(tenantPartitions) {
			written = append(written, g.Produce(tenant(7, n), 1)...)
		}
		g.expectHandled(2*time.Minute, written)
	})
}

func TestLargeIdleGroupListsTopicsRarely(t *testing.T) {
	tune.Slow(t)
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		withLargeGroup(t, protocol, func(g *largeGroup) {
			g.startMembers(4)
			g.expectRareListings()
		})
	})
}

// With the default start, assignments have no user data unless a member asks.
func TestLargeGroupThatRefusesConversionListsTopicsRarely(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic("wide", tenants*tenantPartitions)
		g := &largeGroup{world: w, setup: setup{maxWait: 5 * time.Second, config: consumer.Config{
			Conversion: consumer.ConversionRefuse,
			Topics:     []string{}, Pattern: consumer.Pattern{Match: []string{"tenant-.*"}},
		}}}
		w.CreateTopic(tenant(0, 0).Topic, tenantPartitions)
		g.startMembers(4)
		g.expectRareListings()
	})
}

func TestLargeGroupFindsChanges(t *testing.T) {
	tune.Slow(t)
	const limit = 15 * time.Second // TopicInterval, and a rebalance
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		withLargeGroup(t, protocol, func(g *largeGroup) {
			g.startMembers(4)
			before := g.generation()
			g.expectHandled(limit, createAndWrite(g.world, "tenant-new"))
			time.Sleep(time.Minute)
			if n := g.generation() - before; n != 1 {
				g.t.Errorf("the new topic cost %d rebalances, want 1", n)
			}

			g.AddPartitions(tenant(1, 0).Topic, 4)
			g.expectHandled(limit, g.Produce(tenant(1, tenantPartitions+3), 5))
			time.Sleep(time.Minute)

			g.DeleteTopic("tenant-new")
			g.expectHandled(2*limit, createAndWrite(g.world, "tenant-new"))
		})
	})
}

// The leader does not watch for a member whose pattern differs.
func TestLargeGroupWithAnotherPattern(t *testing.T) {
	withLargeGroup(t, consumer.GroupProtocolClassic, func(g *largeGroup) {
		g.startMembers(1)
		g.setup.config.Pattern.Match = []string{"tenant-.*", "trial-.*"}
		g.startMembers(1)
		g.expectHandled(15*time.Second, createAndWrite(g.world, "trial-1"))
	})
}

func TestLargeGroupFindsTopicsAfterItsLeaderLeaves(t *testing.T) {
	tune.Slow(t)
	withLargeGroup(t, consumer.GroupProtocolClassic, func(g *largeGroup) {
		g.startMembers(3)
		g.leader().stop()
		time.Sleep(20 * time.Second)
		g.expectHandled(15*time.Second, createAndWrite(g.world, "tenant-new"))
	})
}

// Only metadata shows the new leaders if a broker is cut off, or if it is diskless
// and serves every partition.
func TestLargeGroupNoticesNewLeaders(t *testing.T) {
	withLargeGroupOn(t, sim.Diskless, consumer.GroupProtocolClassic, func(g *largeGroup) {
		g.startMembers(3)
		want := 0
		for n := range tenants {
			for p := int32(2); p < tenantPartitions; p += 3 {
				g.Elect(tenant(n, p), 0)
				want++
			}
		}
		time.Sleep(20 * time.Second)
		got := 0
		for _, a := range g.apps {
			got += len(eventsOf[consumer.LeaderMoved](a))
		}
		if got != want {
			g.t.Errorf("the members noticed %d new leaders, want %d", got, want)
		}
	})
}

type lockedLog struct {
	mu sync.Mutex
	strings.Builder
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Builder.Write(p)
}

func TestSlowCommitOfManyStartsLogsLittle(t *testing.T) {
	withLargeGroup(t, consumer.GroupProtocolClassic, func(g *largeGroup) {
		var log lockedLog
		g.setup.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		g.setup.wired = func(c *sim.Client) { c.Delay(kmsg.OffsetCommit, 3*time.Second) }
		g.startMembers(1)
		log.mu.Lock()
		defer log.mu.Unlock()
		lines := strings.Count(log.String(), "partition fetch")
		events := len(eventsOf[consumer.ReadTrouble](g.apps[0]))
		if lines == 0 || lines > 20 || events < tenants*tenantPartitions {
			g.t.Errorf("%d log lines for %d events, want 1 to 20 lines and an event for each partition", lines, events)
		}
	})
}
