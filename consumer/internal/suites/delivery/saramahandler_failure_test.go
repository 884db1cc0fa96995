package delivery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A failingClaimHandler leaves ConsumeClaim at offset 2.
type failingClaimHandler struct {
	*apitest.SaramaApp
	exit func() error
}

func (h failingClaimHandler) ConsumeClaim(s session, c claim) error {
	for r := range c.Messages() {
		if r.Offset == 2 {
			return h.exit()
		}
		s.MarkMessage(r, "")
	}
	return nil
}

func TestSaramaHandlerFailureEndsRun(t *testing.T) {
	tests := map[string]struct {
		exit func() error
		want error
	}{
		"error":        {exit: func() error { return errBadRecord }, want: errBadRecord},
		"panic":        {exit: func() error { panic(errBadRecord) }, want: errBadRecord},
		"early return": {exit: func() error { return nil }, want: sarama.ErrSessionConsumeClaimExited},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			m := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))

			err := <-runSarama(m, failingClaimHandler{SaramaApp: m, exit: test.exit})

			failed, ok := errors.AsType[*consumer.HandlerError](err)
			if !ok || failed.Partition.Topic != "orders" || failed.Offset != 2 {
				t.Errorf("Run() = %v, want a HandlerError for orders at offset 2", err)
			}
			if !errors.Is(err, test.want) {
				t.Errorf("Run() = %v, want it to wrap %v", err, test.want)
			}
			wantCommitted(t, cluster, 0, 2)
		})
	}
}

func TestSaramaHandlerIsRetriedFromItsMarkedOffset(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{6}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: 2, Backoff: time.Millisecond}
		a := apitest.NewSarama(t, "a", cfg)

		// In partition 0, offsets 0, 4 and 5 fail twice each. Offset 5 is the
		// log's last record. Offset 3 is never marked, so each retry of 4
		// repeats it.
		var mu sync.Mutex
		attempts := map[int64]int{}
		a.Accept = func(s session, _ claim, r *sarama.ConsumerMessage) error {
			mu.Lock()
			defer mu.Unlock()
			if r.Partition == 0 {
				attempts[r.Offset]++
				if attempts[r.Offset] <= 2 && (r.Offset == 0 || r.Offset == 4 || r.Offset == 5) {
					return errors.New("not yet")
				}
				if r.Offset == 3 {
					return nil
				}
			}
			s.MarkMessage(r, "")
			return nil
		}

		a.StartSarama()
		a.WaitRecords(6 + 6 + 2)
		a.Closes()

		mu.Lock()
		if got, want := fmt.Sprint(attempts), "map[0:3 1:1 2:1 3:3 4:3 5:3]"; got != want {
			t.Errorf("attempts by offset = %s, want %s", got, want)
		}
		mu.Unlock()
		for _, want := range []string{"claim orders-0 from 3", "claim orders-0 from 5"} {
			if calls := a.Noted(); !slices.Contains(calls, want) {
				t.Errorf("calls = %q, want %q among them", calls, want)
			}
		}
		wantCommitted(t, cluster, 0, 6)
	})
}

func TestSaramaHandlerSetupFailureEndsRunUnlessRetried(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		errSetup := errors.New("setup failed")

		// By default, Run ends after Cleanup and OnRevoke, without a claim.
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.OnSetup = func(session) error { return errSetup }
		a.StartSarama()
		if err := a.Result(); !errors.Is(err, errSetup) {
			t.Errorf("Run() = %v, want %v", err, errSetup)
		}
		want := []string{"assign orders-0", "setup 1", "cleanup 1", "revoke orders-0"}
		if got := a.Noted(); !slices.Equal(got, want) {
			t.Errorf("calls = %q, want %q", got, want)
		}
		if got := a.Handled(); len(got) != 0 {
			t.Errorf("handled %q, want no record", got)
		}

		// With RetryAssign, the third Setup succeeds.
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		b := apitest.NewSarama(t, "b", cfg)
		var attempts atomic.Int32
		b.OnSetup = func(session) error {
			if attempts.Add(1) < 3 {
				panic(errSetup)
			}
			return nil
		}
		b.OnCleanup = func(s session) error {
			s.MarkOffset("orders", 0, 1, "") // an offset marked in Cleanup is still committed
			return nil
		}
		b.Accept = func(session, claim, *sarama.ConsumerMessage) error { return nil }
		b.StartSarama()
		b.WaitRecords(1)
		b.Closes()
		wantCommitted(t, cluster, 0, 1)
	})
}

// A stuckClaimHandler blocks in ConsumeClaim until release is closed. It then
// marks and commits offset 1.
type stuckClaimHandler struct {
	*apitest.SaramaApp
	entered, release chan struct{}
	takesRecord      bool // it receives a record before it blocks
}

func (h stuckClaimHandler) ConsumeClaim(s session, c claim) error {
	if h.takesRecord {
		<-c.Messages()
	}
	h.entered <- struct{}{}
	<-h.release

	s.MarkOffset("orders", 0, 1, "")
	s.Commit()
	return nil
}

// ConsumeClaim does not return when its partition is revoked. The partition
// counts as lost only if a record is in flight.
func TestSaramaHandlerIsAbandonedAfterRevokeTimeout(t *testing.T) {
	for name, records := range map[string]int{"idle": 0, "a record in flight": 5} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{records}})
			inFlight := records > 0
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.RevokeTimeout = 50 * time.Millisecond
			a := apitest.NewSarama(t, "a", cfg)
			h := stuckClaimHandler{
				SaramaApp: a, entered: make(chan struct{}, 1), release: make(chan struct{}), takesRecord: inFlight,
			}
			result := runSarama(a, h)
			<-h.entered

			// The partition moves to b, which commits nothing.
			manual := config(cluster.Addrs(), "g", "orders")
			manual.Commits = consumer.CommitManual
			b := start(t, "b", manual, nil)
			if err := a.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			b.WaitOwned(1)
			b.WaitRecords(records)

			a.Sees("HandlerStuck with Lost", func(e consumer.Event) bool {
				stuck, ok := e.(consumer.HandlerStuck)
				return ok && stuck.Lost
			})
			calls := a.Noted()
			if lost := slices.Contains(calls, "lost(undrained) orders-0"); lost != inFlight {
				t.Errorf("calls %q include the loss: %t, want %t", calls, lost, inFlight)
			}
			if slices.Contains(calls, "cleanup 1") {
				t.Errorf("calls = %q, want no Cleanup while ConsumeClaim runs", calls)
			}

			// Losing a partition ends the session, but a cooperative revocation
			// does not.
			close(h.release)
			a.Wait("Cleanup", func() bool { return slices.Contains(a.Log, "cleanup 1") == inFlight })
			waitEvent[consumer.HandlerReturned](a.App)

			// The handler's late mark is ignored.
			if err := errors.Join(b.CloseResult(), a.Close(), <-result); err != nil {
				t.Errorf("closing both members = %v, want nil", err)
			}
			wantCommitted(t, cluster, 0, noOffset)
		})
	}
}

// A lateClaimHandler blocks in each partition's first ConsumeClaim until
// release is closed. It then marks offset 9.
type lateClaimHandler struct {
	*apitest.SaramaApp
	release chan struct{}
	begun   map[int32]int // calls by partition; guarded by Mu
}

func (h *lateClaimHandler) ConsumeClaim(s session, c claim) error {
	var first bool
	h.Update(func() {
		h.begun[c.Partition()]++
		first = h.begun[c.Partition()] == 1
	})

	if first {
		<-h.release
		s.MarkOffset("orders", c.Partition(), 9, "")
	}
	for range c.Messages() { // the topic is empty, so this only waits for the claim to end
	}
	return nil
}

func TestSaramaHandlerNewClaimWaitsForTheOldOne(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		a := apitest.NewSarama(t, "a", cfg)
		h := &lateClaimHandler{SaramaApp: a, release: make(chan struct{}), begun: map[int32]int{}}
		result := runSarama(a, h)
		a.Wait("both claims", func() bool { return h.begun[0] == 1 && h.begun[1] == 1 })

		// A partition moves to b and back, while its old ConsumeClaim still
		// runs.
		manual := config(cluster.Addrs(), "g", "orders")
		manual.Commits = consumer.CommitManual
		b := start(t, "b", manual, nil)
		b.WaitOwned(1)
		moved := strings.TrimPrefix(b.Noted()[0], "assign ")
		b.Closes()
		a.WaitOwned(2)
		a.Wait("the return of "+moved, func() bool { return a.Log[len(a.Log)-1] == "assign "+moved })

		a.Mu.Lock()
		if h.begun[0]+h.begun[1] != 2 {
			t.Errorf("ConsumeClaim calls by partition = %v, want one each", h.begun)
		}
		a.Mu.Unlock()

		close(h.release)
		a.Wait("the third claim", func() bool { return h.begun[0]+h.begun[1] == 3 })
		if err := errors.Join(a.Close(), <-result); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}

		// The old call's mark counts only for the partition that did not move.
		for p := range int32(2) {
			want := int64(9)
			if moved == fmt.Sprint("orders-", p) {
				want = noOffset
			}
			wantCommitted(t, cluster, p, want)
		}
	})
}
