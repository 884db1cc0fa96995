package saramawrap_test

import (
	"context"
	"log/slog"
	"reflect"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// A marker is a handler that runs a function in Setup, and then ends its
// session.
type marker struct {
	printer
	run func(sarama.ConsumerGroupSession)
}

func (m marker) Setup(s sarama.ConsumerGroupSession) error {
	m.run(s)
	m.stop()
	return nil
}

func (marker) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// inSession calls run with a session that has the partitions of "orders".
func inSession(t testing.TB, o saramawrap.Options, initial int64, run func(sarama.ConsumerGroupSession)) {
	o.Logger = slog.New(slog.DiscardHandler)
	cluster := kfake.MustCluster(kfake.SeedTopics(16, "orders"))
	defer cluster.Close()
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = initial
	group, err := o.NewConsumerGroup(cluster.ListenAddrs(), "billing", config)
	if err != nil {
		t.Fatal(err)
	}
	defer group.Close()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if err := group.Consume(ctx, []string{"orders"}, marker{printer{stop}, run}); err != nil {
		t.Fatal(err)
	}
}

// Without callbacks and OffsetNewest, nothing stands between the handler and
// Sarama.
func TestHandlerGetsSaramasSession(t *testing.T) {
	inSession(t, with(sticky.Assignor{}).Options, sarama.OffsetOldest, func(s sarama.ConsumerGroupSession) {
		if got := reflect.TypeOf(s).Elem().PkgPath(); got != reflect.TypeFor[sarama.Config]().PkgPath() {
			t.Errorf("the session is from package %s, want Sarama's own", got)
		}
	})
}

// A mark is all that the wrapper sees of a record.
func BenchmarkMarkMessage(b *testing.B) {
	for name, cb := range map[string]callbacks.Callbacks{"no callbacks": nil, "callbacks": callbacks.Funcs{}} {
		b.Run(name, func(b *testing.B) {
			inSession(b, saramawrap.Options{Callbacks: cb}, sarama.OffsetNewest, func(s sarama.ConsumerGroupSession) {
				b.ReportAllocs()
				for m := (&sarama.ConsumerMessage{Topic: "orders"}); b.Loop(); m.Offset++ {
					s.MarkMessage(m, "")
				}
			})
		})
	}
}
