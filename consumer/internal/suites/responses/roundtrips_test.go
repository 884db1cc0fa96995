package responses

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// These tests count the round trips that follow each other.

const (
	roundTrip  = 80 * time.Millisecond
	handshakes = 4 // the round trips of TLS and SCRAM
)

var protocols = []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer}

// delay puts the consumer behind a slow link. A slower dial stands for TLS and
// SCRAM.
func (s *stage) delay(secure bool) {
	s.SetRoundTrip(roundTrip)
	if secure {
		s.SetOnDial(func(string) error {
			time.Sleep(handshakes * roundTrip)
			return nil
		})
	}
}

// expectTrips checks the time that a story returns, with both protocols, on a
// plain link and on a secure one.
func expectTrips(t *testing.T, plain, secure int, story func(*stage) time.Duration) {
	for _, protocol := range protocols {
		for isSecure, want := range map[bool]int{false: plain, true: secure} {
			name := fmt.Sprintf("%v, secure %t", protocol, isSecure)
			setting(t, name, func(t *testing.T, s *stage, _ *sarama.Config) {
				s.config.GroupProtocol = protocol
				s.delay(isSecure)
				got := int(story(s).Round(roundTrip) / roundTrip)
				t.Logf("%d round trips", got)
				if got < 1 || got > want {
					t.Errorf("it took %d round trips, want 1 to %d", got, want)
				}
			})
		}
	}
}

// timeUntil returns how long it takes until check returns nil.
func (s *stage) timeUntil(check func() error) time.Duration {
	s.T.Helper()
	began := time.Now()
	for err := check(); err != nil; err = check() {
		if time.Since(began) > time.Minute {
			s.T.Fatalf("after a minute: %v; want no error", err)
		}
		time.Sleep(roundTrip / 10)
	}
	return time.Since(began)
}

func (s *stage) timeRestart() time.Duration {
	s.commit(2)
	s.start()
	return s.timeUntil(s.allHandled)
}

func TestRoundTripsOfARestart(t *testing.T) {
	expectTrips(t, 16, 28, (*stage).timeRestart)
}

// This member fetches the group's offsets before it joins.
func TestRoundTripsOfARestartFromLatest(t *testing.T) {
	expectTrips(t, 21, 38, func(s *stage) time.Duration {
		s.config.Start = callbacks.Start{From: callbacks.FromLatest}
		return s.timeRestart()
	})
}

func TestRoundTripsOfClose(t *testing.T) {
	expectTrips(t, 6, 8, func(s *stage) time.Duration {
		s.read()
		time.Sleep(20 * time.Second)
		began := time.Now()
		s.must(s.Close())
		return time.Since(began)
	})
}

// A new connection alone would take longer than Close waits for the sessions.
func TestCloseEndsFetchSessionsOnASlowLink(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.delay(true)
		s.read()
		time.Sleep(20 * time.Second)
		s.must(s.Close())
		ended := 0
		fetches, _ := sentOf[*kmsg.FetchRequest](s, always)
		for _, r := range fetches {
			if r.SessionID != 0 && r.SessionEpoch == -1 {
				ended++
			}
		}
		if want := len(s.config.Brokers); ended != want {
			t.Errorf("%d fetch sessions were ended, want %d", ended, want)
		}
	})
}

// join runs a second member until the end of the test.
func (s *stage) join(cfg consumer.Config, handle consumer.Handler) {
	m := membertest.New(s.T, "second")
	c := m.NewConsumer(cfg)
	m.Go(func(ctx context.Context) error { return c.Run(ctx, handle) })
	s.T.Cleanup(func() { _ = c.Close() })
}

func TestRoundTripsOfAMove(t *testing.T) {
	expectTrips(t, 6, 6, func(s *stage) time.Duration {
		// The move begins at a random time. Its commit would wait for a periodic one
		// that happens to be in flight, so those come before and after the move.
		s.config.CommitInterval = 9 * time.Second
		var mu sync.Mutex
		var pause time.Duration
		last := map[strategy.TopicPartition]time.Time{} // of the first owner's records
		s.join(s.config, func(_ context.Context, m *consumer.Message) error {
			mu.Lock()
			defer mu.Unlock()
			last[m.At()] = time.Now()
			return nil
		})
		time.Sleep(10 * time.Second)
		s.join(s.config, func(_ context.Context, m *consumer.Message) error {
			mu.Lock()
			defer mu.Unlock()
			if at, ok := last[m.At()]; ok {
				pause = max(pause, time.Since(at))
				delete(last, m.At())
			}
			return nil
		})
		for range 600 {
			s.produce()
			time.Sleep(roundTrip / 4)
		}
		mu.Lock()
		defer mu.Unlock()
		return pause
	})
}
