package fetch

import (
	"time"

	"github.com/assignkit/assignkit/internal/conn"
)

// A broker has the lanes to one Kafka broker.
type broker struct {
	fetcher                        *Fetcher
	node                           int32
	offsets, backlog, poll, bridge *lane

	down        bool      // reported as unreachable
	mutedUntil  time.Time // it throttles fetches
	noRackUntil time.Time // a replica that it chose has failed, so it is not asked to choose
}

func (f *Fetcher) broker(node int32) *broker {
	b := f.brokers[node]
	if b == nil {
		b = &broker{fetcher: f, node: node}
		b.offsets = newLane(b, (*lane).findOffsets)
		b.backlog, b.poll, b.bridge = newLane(b, (*lane).fetch), newLane(b, (*lane).fetch), newLane(b, (*lane).fetch)
		b.poll.session = newSession()
		f.brokers[node] = b
	}
	return b
}

func (b *broker) addr() string { return b.fetcher.cfg.Brokers.Addr(b.node) }

// cut breaks the idle connections, and if busy is set the others too.
func (b *broker) cut(busy bool) {
	for _, l := range []*lane{b.offsets, b.backlog, b.poll, b.bridge} {
		if l.cut != nil && (busy || !l.inFlight) {
			l.cut(conn.ErrCut)
		}
	}
}

// reached notes how a request ended, and reports a change.
func (b *broker) reached(err error) {
	if down := err != nil; down != b.down {
		b.down = down
		b.fetcher.report(BrokerTrouble{Broker: b.node, Addr: b.addr(), Err: err})
	}
}

// throttle pauses fetching, as the broker asks (KIP-219).
func (b *broker) throttle(d time.Duration) {
	now := time.Now()
	until := now.Add(d)
	// Lanes are throttled at the same time; count that time once.
	if extra := min(d, until.Sub(b.mutedUntil)); extra > 0 {
		b.mutedUntil = until
		b.fetcher.report(Throttled{Broker: b.node, Addr: b.addr(), For: extra})
	}
}
