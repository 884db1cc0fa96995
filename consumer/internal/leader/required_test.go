package leader

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type unreadable struct{}

func (unreadable) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errors.New("broken")
}

// Otherwise an autoscaler would remove members that the constraints need.
func TestRequiredOutlastsUnreadableConstraints(t *testing.T) {
	a := sticky.Assignor{Within: unreadable{}}
	silent := host.Options{Logger: slog.New(slog.DiscardHandler)}
	p := New(Options{
		Member: host.NewMember(t.Context(), []strategy.Assignor{a}, silent),
		Topics: &topics.Watcher{Cache: topics.NewCache(sarama.NewConfig(), nil, nil)},
	})
	p.required.Store(&requirement{members: 3})
	if got := p.Required(t.Context(), &groupclient.Description{Assignor: a.Name()}); got != 3 {
		t.Errorf("Required = %d, want 3 as before", got)
	}
}
