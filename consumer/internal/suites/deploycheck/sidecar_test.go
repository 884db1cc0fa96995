package deploycheck

import (
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

const cutOffMessage = "all brokers became unreachable during the hand-over"

// A sidecar carries a pod's connections.
type sidecar struct {
	network *fakecluster.Client
	exited  atomic.Bool
}

func (s *sidecar) Dial(network, addr string) (net.Conn, error) {
	if s.exited.Load() {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	return s.network.Dial(network, addr)
}

func (s *sidecar) exit() {
	s.exited.Store(true)
	s.network.Reset()
}

// withProtocols runs a test with each delivery and protocol.
func withProtocols(t *testing.T, test func(*world)) {
	for name, protocol := range map[string]consumer.GroupProtocol{
		"classic": consumer.GroupProtocolClassic, "KIP-848": consumer.GroupProtocolConsumer,
	} {
		for _, delivery := range deliveries[:len(deliveries)-1] { // the drop-in gives up as soon as Sarama does
			s := small
			s.delivery = delivery
			s.configure = func(c *consumer.Config) { c.GroupProtocol = protocol }
			t.Run(name+" "+delivery, func(t *testing.T) { simulate(t, s, test) })
		}
	}
}

func TestSidecarExitsDuringTheHandOver(t *testing.T) {
	tune.Slow(t)
	withProtocols(t, func(w *world) {
		old := w.settled(3, "a")[0]
		old.stop()
		time.Sleep(2 * time.Second)
		old.sidecar.exit()
		cut := time.Now()
		<-old.ended
		if took := time.Since(cut); took > w.close/4 || old.err == nil || old.logged(cutOffMessage) != 1 {
			w.t.Errorf("stopped after %v with error %v; want %v, an error and the cause in:\n%s",
				took, old.err, w.close/4, old.log.String())
		}
		w.expectOwned(0, old) // OnRevoke or OnLost has run
	})
}

func TestShortOutageDuringTheHandOver(t *testing.T) {
	tune.Slow(t)
	withProtocols(t, func(w *world) {
		old := w.settled(3, "a")[0]
		old.stop()
		time.Sleep(5 * time.Second) // an outage during the join would cost the member its generation
		old.sidecar.exit()
		time.Sleep(5 * time.Second)
		old.sidecar.exited.Store(false)
		<-old.ended
		time.Sleep(2 * moveTime)
		if got := w.reset(); old.err != nil || got.repeats > 0 {
			w.t.Errorf("%d repeats and error %v; want a clean shutdown", got.repeats, old.err)
		}
	})
}

// The others wait in SyncGroup for the leader's session to expire, which does not
// count against their own.
func TestOthersKeepTheirPartitionsIfTheLeaderIsCutOff(t *testing.T) {
	simulate(t, small, func(w *world) {
		pods := w.settled(3, "a")
		leader := slices.IndexFunc(pods, func(p *pod) bool { return p.logged("leader=true") > 0 })
		pods[leader].stop()
		time.Sleep(time.Millisecond) // its JoinGroup has arrived
		pods[leader].sidecar.exit()
		time.Sleep(2 * time.Minute)
		for i, p := range pods {
			if i != leader && p.logged("partitions lost") > 0 {
				w.t.Errorf("pod %d has lost its partitions, want it to keep them", i)
			}
		}
	})
}
