package conn_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// An address is a fake connection that only knows its address.
type address string

func (address) Close() {}

func (address) Progress() time.Time { return time.Time{} }

// newHedger returns a Hedger whose dials fail for the address "refusing", and
// hang for "silent".
func newHedger() *conn.Hedger[address] {
	return &conn.Hedger[address]{Open: func(ctx context.Context, addr string) (address, error) {
		switch addr {
		case "refusing":
			return "", errors.New("refused")
		case "silent":
			<-ctx.Done()
			return "", context.Cause(ctx)
		}
		return address(addr), nil
	}}
}

func echo(_ context.Context, a address) (address, error) { return a, nil }

func TestHedgePassesOver(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		h := newHedger()
		if got, err := conn.Hedge(t.Context(), h, []string{"refusing", "silent", "a", "b"}, echo); got != "a" {
			t.Fatalf("%q responded: %v", got, err)
		}
		if got, err := conn.Hedge(t.Context(), h, nil, echo); got != "a" {
			t.Errorf("the connection is not kept: %q, %v", got, err)
		}
		h.Close()
		if _, err := conn.Hedge(t.Context(), h, nil, echo); !errors.Is(err, sarama.ErrOutOfBrokers) {
			t.Errorf("without addresses: %v", err)
		}
	})
}

// A download is a fake connection on which bytes arrive until a given time.
type download struct {
	address
	until time.Time
}

func (d download) Progress() time.Time {
	if now := time.Now(); now.Before(d.until) {
		return now
	}
	return d.until
}

func TestHedgeWhileResponsesArrive(t *testing.T) {
	arrivesFor := map[string]time.Duration{"slow": time.Minute, "stopping": 9 * time.Second}
	open := func(_ context.Context, addr string) (download, error) {
		return download{address(addr), time.Now().Add(arrivesFor[addr])}, nil
	}
	send := func(ctx context.Context, d download) (address, error) {
		if d.address != "fast" {
			select {
			case <-time.After(time.Minute):
			case <-ctx.Done():
			}
		}
		return d.address, ctx.Err()
	}
	for addrs, want := range map[string]time.Duration{
		"slow fast":          time.Second,
		"slow slow fast":     time.Minute,
		"slow stopping fast": 12 * time.Second,
	} {
		embeddedtest.RunVirtual(t, addrs, func(t *testing.T) {
			began := time.Now()
			_, err := conn.Hedge(t.Context(), &conn.Hedger[download]{Open: open}, strings.Fields(addrs), send)
			if got := time.Since(began); got != want || err != nil {
				t.Errorf("Hedge = %v after %v, want nil after %v", err, got, want)
			}
		})
	}
}

func TestHedgeUntilOneSucceeds(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		h := newHedger()
		addrs := []string{"a", "b", "c"}
		calls := 0
		behind := errors.New("it is behind")
		send := func(_ context.Context, a address) (address, error) {
			calls++
			if calls < 4 {
				return a, behind
			}
			return a, nil
		}
		if _, err := conn.Hedge(t.Context(), h, addrs, send); !errors.Is(err, behind) || calls != 3 {
			t.Errorf("%d were asked: %v", calls, err)
		}
		if _, err := conn.Hedge(t.Context(), h, addrs, send); err != nil || calls != 4 {
			t.Errorf("%d were asked: %v", calls, err)
		}
	})
}

// Hedge returns when its context ends, both while connecting and while waiting
// for a response.
func TestHedgeEndsWithItsContext(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		enough := errors.New("enough")
		for _, addr := range []string{"silent", "a"} {
			ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, enough)
			_, err := conn.Hedge(ctx, newHedger(), []string{addr}, func(ctx context.Context, a address) (any, error) {
				<-ctx.Done()
				return a, ctx.Err()
			})
			cancel()
			if !errors.Is(err, enough) {
				t.Errorf("%s: %v", addr, err)
			}
		}
	})
}
