package faultnet

import (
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
	p.mu.Unlock()
	if dropped {
		return nil
	}
	_, err := l.client.Write(frame)
	return err
}
