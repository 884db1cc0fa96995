package brokerfaults_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// probe returns an error unless the service is live and its readiness probe
// fails with the given reason. If reason is "", the readiness probe must
// succeed.
func (s *service) probe(reason string) error {
	get := func(h http.Handler) *httptest.ResponseRecorder {
		response := httptest.NewRecorder()
		h.ServeHTTP(response, httptest.NewRequestWithContext(context.Background(), http.MethodGet, "/", nil))
		return response
	}
	live, ready := get(health.Live(s)), get(health.Ready(s))
	if live.Code != http.StatusOK || (ready.Code == http.StatusOK) != (reason == "") ||
		!strings.Contains(ready.Body.String(), reason) {
		return fmt.Errorf("live %d, ready %d %q; want the reason %q", live.Code, ready.Code, ready.Body, reason)
	}
	return nil
}

// stays checks that [service.probe] keeps succeeding for the duration d.
func (s *service) stays(d time.Duration, reason string) {
	s.world.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(50 * time.Millisecond) {
		synctest.Wait()
		if err := s.probe(reason); err != nil {
			s.world.t.Fatalf("after %v: %v", time.Since(began), err)
		}
	}
}

func (s *service) becomes(limit time.Duration, reason string) {
	s.world.t.Helper()
	s.world.within(limit, func() error { return s.probe(reason) })
}

// forEachReadyMember runs a test once for each kind of member. The member owns
// two partitions. Each OnRevoke calls *onRevoke.
func forEachReadyMember(t *testing.T, test func(w *world, s *service, onRevoke *func())) {
	forEachMembership(t, func(t *testing.T, cfg consumer.Config) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 2)
			s, onRevoke := &service{config: cfg}, func() {}
			s.funcs.OnRevoke = func(context.Context, *callbacks.Revocation) error { onRevoke(); return nil }
			s.startAndHandle(w)
			time.Sleep(10 * time.Second)
			test(w, s, &onRevoke)
		})
	})
}

// startPeer starts another member with the same configuration, but without an
// instance id.
func (s *service) startPeer() *service {
	peer := &service{config: s.config}
	peer.config.InstanceID = ""
	return peer.start(s.world)
}

// The member loses its connection while its JoinGroup waits for a dead member.
func TestReadyWhileJoinGroupWaits(t *testing.T) {
	tune.Slow(t)
	forEachReadyMember(t, func(w *world, s *service, _ *func()) {
		dead := s.startPeer()
		time.Sleep(10 * time.Second)
		dead.network.Cut()
		s.startPeer()
		time.Sleep(4 * time.Second)
		s.network.Reset()
		time.Sleep(2 * time.Second)
		s.stays(time.Minute, "")
		// Under KIP-848, a ConsumerGroupDescribe request may hit the closed
		// connection first, and reconnect without logging an outage.
		if s.config.GroupProtocol != consumer.GroupProtocolConsumer {
			s.expectLog("coordinator unavailable")
		}
	})
}

func TestReadyInRebalancesAndWithoutPartitions(t *testing.T) {
	forEachReadyMember(t, func(_ *world, s *service, _ *func()) {
		peers := []*service{s.startPeer(), s.startPeer()}
		s.stays(20*time.Second, "")
		for _, peer := range peers { // one of the three members has no partition
			peer.stays(time.Second, "")
		}
		peers[0].Stop()
		s.stays(20*time.Second, "")
	})
}

func TestNotReadyDuringTheHandOver(t *testing.T) {
	forEachReadyMember(t, func(_ *world, s *service, onRevoke *func()) {
		s.startPeer()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		*onRevoke = func() { time.Sleep(5 * time.Second) }
		s.Stop()
		s.stays(5*time.Second, "shutting down")
	})
}

func TestNotReadyThroughoutAnOutage(t *testing.T) {
	tune.Slow(t)
	forEachReadyMember(t, func(w *world, s *service, _ *func()) {
		w.RefuseSilent()
		w.Isolate(0, true) // the other brokers still report broker 0 as the coordinator
		s.becomes(9*time.Second, "coordinator cannot be reached")
		s.stays(2*time.Minute, "coordinator cannot be reached")
		w.Isolate(0, false)
		s.becomes(time.Minute, "")
	})
}

func TestNotReadyAfterRemovalFromTheGroup(t *testing.T) {
	forEachReadyMember(t, func(w *world, s *service, _ *func()) {
		w.Ignore(kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat)
		w.RefuseCommits(kerr.UnknownMemberID.Code)
		_ = s.Commit(context.Background(), map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 11}})
		s.stays(time.Second, "removed from the group")
	})
}

// The callback outlives its context, so the member has stopped waiting for it.
func TestNotReadyUntilACallbackReturns(t *testing.T) {
	tune.Slow(t)
	forEachReadyMember(t, func(_ *world, s *service, onRevoke *func()) {
		called, release := make(chan struct{}, 10), make(chan struct{})
		*onRevoke = func() { called <- struct{}{}; <-release }
		s.startPeer()
		<-called
		func() {
			defer close(release)
			s.stays(30*time.Second, "")
			time.Sleep(31 * time.Second)
			s.stays(20*time.Second, "OnRevoke of orders")
		}()
		s.becomes(time.Minute, "")
	})
}

func TestRecordsWrittenOnceReadyAreRead(t *testing.T) {
	const lookup = 300 * time.Millisecond
	withHistory(t, memberAPIs, func(w *world, s setup) {
		s.config.Commits = consumer.CommitManual
		s.wired = func(c *sim.Client) { c.Delay(kmsg.ListOffsets, lookup) }
		w.within(5*time.Second, w.start(s).ready)
		w.expectHandled(10*time.Second, w.produceAll(2, 1))
	})
	t.Run("saramagroup", func(t *testing.T) {
		forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
			withOrders(t, 2, 10, func(w *world) {
				newest := func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }
				p := new(saramaProgram).open(w, saramagroup.Options{GroupProtocol: protocol}, newest)
				p.network.Delay(kmsg.ListOffsets, lookup)
				w.within(5*time.Second, p.loop().ConsumerGroup.(interface{ Ready() error }).Ready)
				w.expectHandled(10*time.Second, w.produceAll(2, 1))
			})
		})
	})
}
