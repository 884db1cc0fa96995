package loop

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/membership"
)

// WatchNetwork cuts a shutdown short if its hand-over has outlived the network,
// as behind a sidecar that exits first. That is assumed once probe, which must
// try all brokers, has failed for the given time.
func (l *Loop) WatchNetwork(ctx context.Context, patience time.Duration, probe func(context.Context) error) {
	select {
	case <-l.opts.Shutdown.Begun:
	case <-ctx.Done():
	}

	reachedAt := time.Now()
	for wait.Sleep(ctx, time.Second) {
		var err error
		if status := l.Status(); status.State == membership.Leaving && status.Coordinator < 0 {
			probing, cancel := context.WithTimeout(ctx, patience)
			err = probe(probing)
			cancel()
		}
		switch {
		case err == nil:
			reachedAt = time.Now()
		case time.Since(reachedAt) >= patience && ctx.Err() == nil:
			l.Post(func() { l.cutOff(err) })
			return
		}
	}
}

func (l *Loop) cutOff(cause error) {
	out := l.try(membership.CutOff{})
	if out.CutOff {
		l.opts.Log.Error("all brokers became unreachable during the hand-over; stopping without a last commit. "+
			"A proxy or sidecar must outlive the consumer", "error", cause)
	}
}
