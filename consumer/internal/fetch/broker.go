package fetch

import "time"

// A broker holds the request loops and connections for one Kafka broker. The
// fetcher's mutex guards it.
type broker struct {
	fetcher                                *Fetcher
	node                                   int32
	offsets, search, backlog, poll, bridge *requestLoop
	spare                                  []*link        // idle connections, the latest last
	closer                                 *sessionCloser // nil before shutdown

	down       bool      // true if the broker has been reported as unreachable
	brokeAt    time.Time // when a connection last failed
	mutedUntil time.Time // no fetch is sent to the broker before this time
	// noRackUntil is the time until which fetches omit the client's rack,
	// because a preferred read replica failed.
	noRackUntil time.Time
}

// broker returns a broker's state, which it creates on first use. That starts
// no goroutine and opens no connection. Only the poll loop has a fetch session,
// as its partitions rarely change between requests.
func (f *Fetcher) broker(node int32) *broker {
	b := f.brokers[node]
	if b == nil {
		b = &broker{fetcher: f, node: node}
		b.offsets = newRequestLoop(b, (*requestLoop).findOffsets)
		b.search = newRequestLoop(b, (*requestLoop).findOffsets)
		b.backlog = newRequestLoop(b, (*requestLoop).fetch)
		b.poll = newRequestLoop(b, (*requestLoop).fetch)
		b.bridge = newRequestLoop(b, (*requestLoop).fetch)
		b.poll.session = newSession()
		f.brokers[node] = b
	}
	return b
}

func (b *broker) addr() string { return b.fetcher.cfg.Brokers.Addr(b.node) }

// noteResult records a request's result, and reports when the broker goes down
// or recovers.
func (b *broker) noteResult(err error) {
	if down := err != nil; down != b.down {
		b.down = down
		b.fetcher.report(BrokerTrouble{Broker: b.node, Addr: b.addr(), Err: err})
	}
}

// noteBrokenConnection records a failed connection. After repeated failures,
// fetching backs off, even if each connection delivered a response before it
// failed.
func (b *broker) noteBrokenConnection() {
	b.closeSpare() // the idle connections may be dead too
	cfg, now := &b.fetcher.cfg, time.Now()
	if until := now.Add(cfg.Backoff); now.Sub(b.brokeAt) < cfg.MaxBackoff && until.After(b.mutedUntil) {
		b.mutedUntil = until
	}
	b.brokeAt = now
}
