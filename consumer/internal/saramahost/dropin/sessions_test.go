package dropin

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func TestLifeCycle(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		d := New(Options{Config: r.Sarama, Restart: true, Group: &Group{}, Send: func(err error) bool {
			r.Fail(err)
			return true
		}})
		m := newTestMember(r, func(w *partition.Worker) partition.Dispatcher { return d.Dispatcher(w, nil, nil) })
		d.Bind(m.Member)
		hooks := d.Callbacks(callbacks.Funcs{
			OnAssign: noting[callbacks.Assignment](r, "OnAssign"),
			OnRevoke: noting[callbacks.Revocation](r, "OnRevoke"),
		})
		h := journalHandler{Journal: r.Journal}
		h.Consume = func(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
			for message := range c.Messages() {
				s.MarkMessage(message, "")
			}
			return nil
		}
		result := make(chan error, 1)
		go func() {
			_, err := d.Consume(r.T.Context(), r.T.Context(), []string{parttest.Topic}, h)
			result <- err
		}()
		r.Expect() // no session begins without an assignment

		m.Assign(hooks, parttest.At(0))
		time.Sleep(time.Second)
		r.Expect("OnAssign", "setup [0]", "claim from -2")
		r.Equal(d.InSession(), true)

		d.Rebalancing()
		m.Revoke(hooks, parttest.At(0))
		r.Expect("cleanup [0]", "commit 0@10", "OnRevoke")
		r.Is(<-result, nil)
		r.Equal(d.InSession(), false)
		r.Equal(d.Restarted(), true)
	})
}

// noting returns a callback that writes its name to the journal.
func noting[T any](r *parttest.Rig, name string) func(context.Context, *T) error {
	return func(context.Context, *T) error {
		r.Notef("%s", name)
		return nil
	}
}

func TestClaimsAreSorted(t *testing.T) {
	var s groupSession
	s.feeds.Store(&map[strategy.TopicPartition]*feed{parttest.At(2): nil, p0: nil, p1: nil})

	got := s.Claims()[parttest.Topic]

	if want := []int32{0, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("Claims() = %v, want %v", got, want)
	}
}
