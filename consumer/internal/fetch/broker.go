package fetch

import "time"

// A broker has the loops to one Kafka broker.
type broker struct {
	fetcher                        *Fetcher
	node                           int32
	offsets, backlog, poll, bridge *requestLoop
	spare                          []*link

	down        bool      // reported as unreachable
	brokeAt     time.Time // when a connection last failed
	mutedUntil  time.Time // no fetch is sent before then
	noRackUntil time.Time // a replica that it chose has failed, so it is not asked to choose
}

func (f *Fetcher) broker(node int32) *broker {
	b := f.brokers[node]
	if b == nil {
		b = &broker{fetcher: f, node: node}
		b.offsets = newRequestLoop(b, (*requestLoop).findOffsets)
		b.backlog, b.poll, b.bridge = newRequestLoop(b, (*requestLoop).fetch),
			newRequestLoop(b, (*requestLoop).fetch), newRequestLoop(b, (*requestLoop).fetch)
		b.poll.session = newSession()
		f.brokers[node] = b
	}
	return b
}

func (b *broker) addr() string { return b.fetcher.cfg.Brokers.Addr(b.node) }

// reached notes how a request ended, and reports a change.
func (b *broker) reached(err error) {
	if down := err != nil; down != b.down {
		b.down = down
		b.fetcher.report(BrokerTrouble{Broker: b.node, Addr: b.addr(), Err: err})
	}
}

// broke notes a failed connection. Fetching pauses if that keeps happening,
// even if each new connection brings a response first.
func (b *broker) broke() {
	b.closeSpare() // they may be as dead
	cfg, now := &b.fetcher.cfg, time.Now()
	if until := now.Add(cfg.Backoff); now.Sub(b.brokeAt) < cfg.MaxBackoff && until.After(b.mutedUntil) {
		b.mutedUntil = until
	}
	b.brokeAt = now
}
