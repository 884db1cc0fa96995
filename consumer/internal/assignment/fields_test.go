package assignment

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
	"github.com/assignkit/assignkit/strategy"
)

func TestManagerSetsEveryField(t *testing.T) {
	leftEmpty := []string{"Assignment.Unordered"} // consumer/enter.go sets it
	app := callbacktest.Expect()
	withManager(t, func(r *rig) {
		opts := &r.m.opts
		opts.Callbacks, opts.Preparer = app, callbacks.PreparerOf(app)
		opts.Group = "group"
		opts.ClusterID = func() string { return "cluster" }
		opts.Seek = func(strategy.TopicPartition, callbacks.Start) error { return nil }
		ctx := r.Shutdown.Callbacks
		r.Is(r.assign(p0), nil) // so that Current is never empty

		for _, parts := range [][]strategy.TopicPartition{list(p1), nil} {
			r.loop.Post(func() { r.m.Prepare(1, parts, func(strategy.TopicPartition) {}) })
			time.Sleep(time.Second)
		}
		c := Change{Generation: 1, Partitions: list(p1), Deadline: time.Now().Add(time.Minute)}
		opts.Table.Track(c.Partitions, partition.Offsets{})
		r.Is(r.m.callAssign(ctx, c, partition.Offsets{}), nil)
		r.m.Revoke(ctx, c)
		r.Is(r.assign(p1), nil)
		r.m.callLost(ctx, 1, c.Partitions, callbacks.LossFailed, io.EOF)
	})
	app.Check(t, "consumer/internal/assignment, or listed in leftEmpty", leftEmpty...)
}

func TestLoseInsteadSetsEveryField(t *testing.T) {
	app := callbacktest.Expect("OnLost")
	withManager(t, func(r *rig) {
		ctx, cancel := context.WithCancel(r.Shutdown.Callbacks)
		cancel()
		r.Is(LoseInstead(ctx, app, callbacktest.Filled[callbacks.Revocation](), callbacks.LossFailed), nil)
	})
	app.Check(t, "LoseInstead")
}
