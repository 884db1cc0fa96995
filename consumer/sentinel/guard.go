package sentinel

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
	"github.com/assignkit/assignkit/internal/wait"
)

const (
	tellTime  = 100 * time.Millisecond // how long a write to the sentinel may block the member
	readyTime = 15 * time.Second       // startup timeout
	endTime   = 2 * time.Second        // how long the sentinel has to exit after the Goodbye message
	tokenTime = time.Minute            // token refresh interval

	// Bounds of the restart backoff.
	leastPause, mostPause = 100 * time.Millisecond, 30 * time.Second
	// If a sentinel process runs at least this long, the restart backoff
	// resets.
	steady = time.Minute
)

// A guard keeps a sentinel process running for one member.
type guard struct {
	hello  sentinelproto.Hello
	report func(error)
	begin  func() (*session, error)
	tokens sarama.AccessTokenProvider // nil without OAuth
	quit   chan struct{}
	done   chan struct{} // closed when all goroutines except watchTokens have exited

	mu      sync.Mutex
	member  *sentinelproto.Member
	token   *sentinelproto.Token
	session *session // nil while no sentinel runs
	ended   bool
	trouble bool
	stuck   *session // the session whose write has timed out, until it completes
}

func newGuard(m *consumer.Guarded, settings sentinelproto.Settings, begin func() (*session, error)) *guard {
	g := &guard{
		hello: sentinelproto.Hello{Version: sentinelproto.Version, Settings: settings, Group: m.Group,
			Instance: m.InstanceID, Patience: m.SessionTimeout},
		report: m.Report, begin: begin, quit: make(chan struct{}), done: make(chan struct{}),
	}
	if login := &m.Sarama.Net.SASL; login.Enable && login.Mechanism == sarama.SASLTypeOAuth {
		g.tokens = login.TokenProvider
		go g.watchTokens()
	}
	s, err := g.open()
	go g.keep(s, err)
	return g
}

// Tell implements [consumer.Guard].
func (g *guard) Tell(w consumer.Will) {
	m := &sentinelproto.Member{ID: w.MemberID, Coordinator: w.Coordinator, Brokers: w.Brokers, Peers: w.Peers,
		Key: w.PeerKey}
	g.mu.Lock()
	g.member = m
	s, timeout := g.session, tellTime
	if g.stuck == s {
		timeout = 0
	}
	g.mu.Unlock()
	if s == nil {
		return // the next sentinel process gets this update when it starts
	}
	heard := s.send(&sentinelproto.Message{Member: m}, timeout)
	g.mu.Lock()
	defer g.mu.Unlock()
	if !heard && s == g.session && g.stuck != s {
		g.stuck = s
		g.tellTrouble(ErrStuck)
		go g.awaitRecovery(s)
	}
}

// awaitRecovery ends a reported failure once all queued messages are written.
// It gives up if the sentinel exits.
func (g *guard) awaitRecovery(s *session) {
	for done := false; !done; {
		heard := s.flushed()
		g.mu.Lock()
		gone := !heard || s != g.session
		done = gone || s.isFlushed() // Tell may have queued another message since
		if done && !gone {
			g.stuck = nil
			g.tellTrouble(nil)
		}
		g.mu.Unlock()
	}
}

// Goodbye implements [consumer.Guard].
func (g *guard) Goodbye() {
	g.mu.Lock()
	g.ended = true
	g.mu.Unlock()
	close(g.quit)
	<-g.done
}

// open connects to a new sentinel and sends it the member's current state.
func (g *guard) open() (*session, error) {
	s, err := g.begin()
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s.send(&sentinelproto.Message{Hello: &g.hello}, 0)
	if g.token != nil {
		s.send(&sentinelproto.Message{Token: g.token}, 0)
	}
	if g.member != nil {
		s.send(&sentinelproto.Message{Member: g.member}, 0)
	}
	g.session = s
	return s, nil
}

// keep restarts the sentinel process as needed, until Goodbye is called.
func (g *guard) keep(s *session, err error) {
	defer close(g.done)
	for failures := 1; ; failures++ {
		began := time.Now()
		if err == nil {
			err = g.watch(s)
		}
		if err == nil {
			return // Goodbye was called
		}
		g.mu.Lock()
		g.session = nil
		g.tellTrouble(err)
		g.mu.Unlock()
		if time.Since(began) > steady {
			failures = 1
		}
		select {
		case <-g.quit:
			return
		case <-time.After(wait.Backoff(leastPause, mostPause, failures)):
		}
		s, err = g.open()
	}
}

// watch waits for the connection to a sentinel to end, and then releases the
// connection. It returns nil if Goodbye was called.
func (g *guard) watch(s *session) error {
	late := time.NewTimer(readyTime)
	defer late.Stop()
	ready := s.ready
	for {
		select {
		case err := <-ready:
			ready = nil
			if err != nil {
				return errors.Join(fmt.Errorf("%w: %w", ErrStart, err), s.abandon())
			}
			go g.awaitRecovery(s) // the sentinel may not have the member's id yet
		case <-late.C:
			if ready != nil {
				return errors.Join(fmt.Errorf("%w: not ready within %v", ErrStart, readyTime), s.abandon())
			}
		case <-s.ended:
			err := fmt.Errorf("%w: %w", ErrEnded, s.abandon())
			if ready != nil && <-ready != nil {
				err = fmt.Errorf("%w: %w", ErrStart, err)
			}
			return err
		case <-g.quit:
			s.goodbye()
			return nil
		}
	}
}

// tellTrouble reports a sentinel failure, or a recovery if err is nil. The
// caller holds g.mu.
func (g *guard) tellTrouble(err error) {
	if g.ended || err == nil && !g.trouble {
		return
	}
	g.trouble = err != nil
	g.report(err)
}

// watchTokens keeps the sentinel's OAuth token fresh. The token provider may
// block indefinitely, so Goodbye does not wait for this goroutine.
func (g *guard) watchTokens() {
	tick := time.NewTicker(tokenTime)
	defer tick.Stop()
	for {
		if t, err := g.tokens.Token(); err == nil && t != nil { // the member reports token errors itself
			g.mu.Lock()
			g.token = &sentinelproto.Token{Text: t.Token, Extensions: t.Extensions}
			if g.session != nil && !g.ended {
				g.session.send(&sentinelproto.Message{Token: g.token}, 0)
			}
			g.mu.Unlock()
		}
		select {
		case <-g.quit:
			return
		case <-tick.C:
		}
	}
}
