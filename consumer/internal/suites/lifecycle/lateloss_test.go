package lifecycle

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// A slowProgram has no OnLost. Its first record ignores its context, and lasts
// until the test releases it.
type slowProgram struct {
	entered, release chan struct{}
	first            sync.Once
	current          atomic.Int32 // the size of Current in the last OnRevoke

	mu    sync.Mutex
	calls map[int32][]string // by partition
}

func newSlowProgram() *slowProgram {
	return &slowProgram{entered: make(chan struct{}), release: make(chan struct{}), calls: map[int32][]string{}}
}

func (s *slowProgram) note(partition int32, call string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls[partition] = append(s.calls[partition], call)
}

func (s *slowProgram) callbacks() callbacks.Callbacks {
	return callbacks.Chain(callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				s.note(p.Partition, "assign")
			}
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			for p := range callbacks.Each(r.Removed) {
				s.note(p.Partition, "revoke")
			}
			s.current.Store(int32(strategy.Count(r.Current)))
			return nil
		},
	})
}

// handle takes records of partition 0.
func (s *slowProgram) handle(context.Context) error {
	s.first.Do(func() {
		close(s.entered)
		<-s.release
		s.note(0, "returned")
	})
	return nil
}

// expect checks each partition's calls, once no shutdown or rebalance goes on.
func (s *slowProgram) expect(t *testing.T, want ...string) {
	t.Helper()
	time.Sleep(3 * time.Minute)
	s.mu.Lock()
	defer s.mu.Unlock()
	var got []string
	for partition := range want {
		got = append(got, strings.Join(s.calls[int32(partition)], " "))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the partitions' calls = %q, want %q", got, want)
	}
}

// startSlow returns a member's configuration. Only partition 0 has a record.
func startSlow(t *testing.T) (*slowProgram, consumer.Config) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1, 0}})
	s := newSlowProgram()
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval = time.Second
	cfg.Callbacks = s.callbacks()
	return s, cfg
}

func TestOnRevokeWaitsForASlowHandlerAtShutdown(t *testing.T) {
	for _, api := range handlerAPIs {
		embeddedtest.RunVirtual(t, api.name, func(t *testing.T) {
			s, cfg := startSlow(t)
			cfg.Workers = api.workers
			a := newMember(t, "a", cfg)
			a.Start(func(ctx context.Context) error { return api.run(ctx, a.Consumer, s.handle) })
			<-s.entered

			a.Stop()

			expectResult(a, consumer.ErrUnclean)
			s.expect(t, "assign", "assign revoke")
			close(s.release)
			s.expect(t, "assign returned revoke", "assign revoke")
		})
	}
}

func TestOnRevokeSkipsRecordsThatOutlastClose(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s, cfg := startSlow(t)
		a := newMember(t, "a", cfg)
		a.PollOnce(1)

		if err := a.Close(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close() = %v, want ErrUnclean", err)
		}

		s.expect(t, "assign", "assign revoke")
	})
}

// The slow partition comes back to the member before its handler has returned.
func TestOnAssignWaitsForAPostponedOnRevoke(t *testing.T) {
	for name, deliver := range map[string]func(context.Context, *member, *slowProgram) error{
		"Run": func(ctx context.Context, a *member, s *slowProgram) error {
			return runRecords(ctx, a.Consumer, s.handle)
		},
		"Poll": func(ctx context.Context, a *member, s *slowProgram) error {
			for {
				if _, err := a.Poll(ctx, 1); err != nil {
					return a.Close()
				}
				_ = s.handle(ctx)
			}
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			s, cfg := startSlow(t)
			a := newMember(t, "a", cfg)
			a.Start(func(ctx context.Context) error { return deliver(ctx, a, s) })
			<-s.entered

			// An unsubscribed topic is revoked under both protocols.
			for _, topic := range []string{"other", "orders"} {
				if err := a.Subscribe([]string{topic}, consumer.Pattern{}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Minute)
			}

			s.expect(t, "assign", "assign revoke assign")
			close(s.release)
			s.expect(t, "assign returned revoke assign", "assign revoke assign")
			expectReady(a)
			if got := s.current.Load(); got != 1 {
				t.Errorf("the late OnRevoke has %d current partitions, want the one that came back meanwhile", got)
			}
		})
	}
}

func TestOnRevokeWaitsForASlowSaramaClaim(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s, cfg := startSlow(t)
		cfg.Sarama = embeddedtest.ConfigFor(cfg.Brokers)
		if apitest.BrokerAssigns(t) {
			cfg.GroupProtocol = consumer.GroupProtocolConsumer
		}
		group, err := apitest.NewSaramaGroup(cfg)
		if err != nil {
			t.Fatal(err)
		}
		m := membertest.New(t, "a")
		m.Go(func(ctx context.Context) error { return group.Consume(ctx, cfg.Topics, apitest.ClaimFunc(s.handle)) })
		<-s.entered

		var closing sync.WaitGroup
		closing.Go(func() { _ = group.Close() }) // it reports the slow claim

		s.expect(t, "assign", "assign revoke")
		close(s.release)
		closing.Wait()
		s.expect(t, "assign returned revoke", "assign revoke")
	})
}

// ownLoss handles losses itself.
type ownLoss struct{ callbacks.Funcs }

func (ownLoss) Lost(context.Context, *callbacks.Loss) error { return nil }

func TestManualCommitsNeedOnLostBesideOnRevoke(t *testing.T) {
	revokes := callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error { return nil }}
	both := revokes
	both.OnLost = func(context.Context, *callbacks.Loss) error { return nil }

	for name, test := range map[string]struct {
		callbacks callbacks.Callbacks
		refused   bool
	}{
		"OnRevoke":             {callbacks: revokes, refused: true},
		"a pointer":            {callbacks: &revokes, refused: true},
		"wrapped":              {callbacks: callbacks.Log(callbacks.Timeout(revokes, 0), nil), refused: true},
		"beside another's":     {callbacks: callbacks.Chain(both, revokes), refused: true},
		"OnRevoke and OnLost":  {callbacks: callbacks.Chain(both)},
		"neither":              {callbacks: callbacks.Funcs{}},
		"a method for losses":  {callbacks: ownLoss{revokes}},
		"state of a partition": {callbacks: &callbacks.PartitionState[int]{}},
	} {
		t.Run(name, func(t *testing.T) {
			automatic := config([]string{"127.0.0.1:9092"}, "g", "orders")
			automatic.Callbacks = test.callbacks
			manual, bySarama := automatic, automatic
			manual.Commits = consumer.CommitManual
			bySarama.Sarama = sarama.NewConfig()
			bySarama.Sarama.Consumer.Offsets.AutoCommit.Enable = false

			if _, err := consumer.New(automatic); err != nil {
				t.Errorf("New() with automatic commits = %v, want nil", err)
			}
			for _, cfg := range []consumer.Config{manual, bySarama} {
				_, err := consumer.New(cfg)
				if refused := err != nil && strings.Contains(err.Error(), "add an OnLost"); refused != test.refused {
					t.Errorf("New() = %v, want refused: %t", err, test.refused)
				}
			}
		})
	}
}
