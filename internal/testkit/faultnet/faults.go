package faultnet

import (
	"net"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Through makes conf dial through a new proxy. It also raises the read timeout,
// so that it never expires during a test.
func Through(conf *sarama.Config) *Proxy {
	p := New(embeddedtest.Dialer{}.DialContext)
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, p
	conf.Net.ReadTimeout = time.Hour
	return p
}

// Mute drops all responses on the open fetch connections. If forGood is true,
// it also drops the responses on fetch connections opened later.
func (p *Proxy) Mute(forGood bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mutesFetches = forGood
	for _, l := range p.links {
		l.muted = l.muted || l.fetches
	}
}

// Freeze drops all responses from a broker.
func (p *Proxy) Freeze(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.frozen[addr] = true
}

// Break closes a broker's connections and refuses new ones if broken is true.
// If broken is false, it allows connections again.
func (p *Proxy) Break(addr string, broken bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down[addr] = broken
	for _, l := range p.links {
		if broken && l.addr == addr {
			l.close()
		}
	}
}

// SetRoundTrip delays the connections that are opened later. A dial takes one
// round trip, and bytes take half of one in each direction, those of TLS too.
//
// Sarama waits for the network while it holds a mutex, which stops virtual
// time. So its client and its SASL need real time. On virtual time, a sleep in
// [Proxy.SetOnDial] can stand for the handshakes.
func (p *Proxy) SetRoundTrip(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.roundTrip = d
}

const packetSize = 1500

// SetBandwidth limits the speed of later responses. All connections share the
// bandwidth equally. Zero removes the limit.
//
// A response that fits in one packet is not delayed. Sarama holds a mutex
// during its handshake, so a delay there would stop virtual time.
func (p *Proxy) SetBandwidth(bytesPerSecond int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bandwidth = bytesPerSecond
}

// Bytes returns how many bytes came from a broker.
func (p *Proxy) Bytes(addr string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes[addr]
}

func (p *Proxy) noteFetchLocked(l *link, r kmsg.Request) {
	if r.Key() == kmsg.Fetch.Int16() {
		l.fetches = true
		l.muted = l.muted || p.mutesFetches
	}
}

// deliver sends a response to the client, unless it is to be dropped.
func (p *Proxy) deliver(l *link, frame []byte) error {
	p.mu.Lock()
	p.bytes[l.addr] += len(frame)
	dropped := l.muted || p.frozen[l.addr]
	bandwidth := p.bandwidth
	p.mu.Unlock()
	if dropped {
		return nil
	}
	if bandwidth > 0 && len(frame) > packetSize {
		return p.deliverSlowly(l, frame, bandwidth)
	}
	_, err := l.client.Write(frame)
	return err
}

// deliverSlowly sends a response in packets, so that connections take turns.
func (p *Proxy) deliverSlowly(l *link, frame []byte, bandwidth int) error {
	for packet := range slices.Chunk(frame, packetSize) {
		takes := time.Duration(len(packet)) * time.Second / time.Duration(bandwidth)
		p.mu.Lock()
		delay := max(0, time.Until(p.busyUntil)) + takes
		p.busyUntil = time.Now().Add(delay)
		p.mu.Unlock()
		select {
		case <-time.After(delay):
		case <-l.done:
			return net.ErrClosed
		}
		if _, err := l.client.Write(packet); err != nil {
			return err
		}
	}
	return nil
}
