package commit

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// renewInterval is the time between commits of an unchanged offset. It is a
	// third of the shortest offsets.retention.minutes.
	renewInterval = 20 * time.Second
	// renewCheck is the time between checks for offsets that are due.
	renewCheck = time.Second
	// renewPatience is how many renewals in a row may fail without a warning. A
	// rebalance makes one fail.
	renewPatience = 3
)

// A Renewer commits the unchanged offsets of a member's partitions again. Kafka
// expires an offset by the time of its commit, as soon as no member subscribes
// to its topic. Only an empty classic group counts from the time it emptied.
type Renewer struct {
	Loop   Loop
	Table  *partition.Table
	Guard  *commitguard.Guard
	Client *groupclient.Client
	Log    *slog.Logger

	renewed  map[*partition.Worker]time.Time
	warnings wait.LogLimit
}

// Run renews offsets until ctx ends.
func (r *Renewer) Run(ctx context.Context) {
	failures := 0
	for wait.Sleep(ctx, min(renewCheck<<min(failures, renewPatience), renewInterval)) {
		workers := r.due()
		if len(workers) == 0 {
			continue
		}
		began := time.Now()
		err := r.renew(ctx, workers)
		if err == nil {
			failures = 0
			for _, w := range workers {
				r.renewed[w] = began
			}
			continue
		}
		failures++
		if failures > renewPatience && ctx.Err() == nil {
			r.warnings.Warn(r.Log, "renewing committed offsets failed; retrying", "error", err)
		}
	}
}

// due returns the workers whose offsets are to be renewed now. It adds those
// that will soon be, so that all share one request.
func (r *Renewer) due() []*partition.Worker {
	var soon []*partition.Worker
	var oldest time.Duration
	renewed := map[*partition.Worker]time.Time{}
	for _, w := range r.Table.Workers() {
		at, known := r.renewed[w]
		if !known { // an inherited offset may be old, and the member may not run for long
			at = time.Now().Add(renewCheck - renewInterval)
		}
		renewed[w] = at
		age := min(time.Since(at), time.Since(r.Guard.CommittedAt(w.At)))
		oldest = max(oldest, age)
		if age >= renewInterval/2 && !w.Stopped() {
			soon = append(soon, w)
		}
	}
	r.renewed = renewed
	if oldest < renewInterval {
		return nil
	}
	return soon
}

// renew fetches the workers' offsets and commits them as they are. It skips those
// in an open transaction, whose end renews them.
func (r *Renewer) renew(ctx context.Context, workers []*partition.Worker) error {
	parts := make([]strategy.TopicPartition, len(workers))
	for i, w := range workers {
		parts[i] = w.At
	}
	fetching, cancel := context.WithTimeout(ctx, renewInterval)
	defer cancel()
	moment := r.Guard.Now()
	stored, err := r.Client.CommittedWithin(fetching, parts, 0)
	_, err = groupclient.SplitRefusal(err)
	if err != nil {
		return err
	}
	result := make(chan error, 1)
	r.Loop.Post(func() { // no ordinary commit can come between the guard and the request
		var offsets []wire.Offset
		for _, w := range workers {
			o, found := stored[w.At]
			if found && !w.Stopped() && r.Guard.BeginWrite(w.At, moment, o.Offset) {
				offsets = append(offsets, wire.Offset{
					TopicPartition: w.At, TopicID: w.TopicID(), Offset: o.Offset, LeaderEpoch: o.LeaderEpoch,
					Metadata: o.Metadata,
				})
			}
		}
		r.send(offsets, result)
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// send commits offsets, and ends their writes. It runs on the event loop.
func (r *Renewer) send(offsets []wire.Offset, result chan<- error) {
	began := time.Now()
	endWrites := func() {
		for _, o := range offsets {
			r.Guard.EndWrite(o.TopicPartition)
		}
	}
	r.Loop.SendCommit(offsets, wire.CommitOptions{Renewal: true}, func(codes []wire.Code) {
		failed, unanswered := Failures{}, false
		for i, code := range codes {
			err := memberError(code)
			if err != nil && !errors.Is(err, callbacks.ErrNotOwned) {
				failed[offsets[i].TopicPartition] = err
			}
			unanswered = unanswered || code == wire.NetworkException
		}
		if unanswered { // a request that was this slow may still arrive
			time.AfterFunc(min(4*time.Since(began), renewInterval), endWrites)
		} else {
			endWrites()
		}
		result <- failed.Err()
	})
}
