package consumer

// A [member] or [readerRun] belongs to one cluster. After a move to another, it
// is replaced as a whole, so that no offset, id or address carries over.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
)

// ErrClusterChanged means that the bootstrap addresses lead to another cluster,
// and that the previous one no longer responds. A [Consumer] or [Reader]
// normally starts over there. Run returns this error if that is impossible:
// during shutdown, with package transact, or if a [Range] has an end or starts
// at an offset. Package saramagroup sends it to the Errors channel.
var ErrClusterChanged = errors.New("consumer: the bootstrap addresses lead to another cluster")

// A move is a change of cluster.
type move struct {
	to  string // the new cluster's id
	err error  // wraps ErrClusterChanged
}

func (r *runner) logForeign(addr string, err error) {
	r.logRepeated(slog.LevelWarn, "refused a broker of another cluster", "address", addr, "error", err)
}

// watchCluster calls abandon if, before ctx ends, the cluster stops responding
// and most bootstrap addresses lead to another one.
func (r *runner) watchCluster(ctx context.Context, abandon func(error)) {
	other := r.pin.AwaitMove(ctx, r.conf, r.brokers)
	if other == nil {
		return
	}

	r.log.Warn("the bootstrap addresses lead to another cluster; dropping all state of the previous one",
		"from", other.Want, "to", other.Got)
	err := fmt.Errorf("%w: %q instead of %q", ErrClusterChanged, other.Got, other.Want)

	// Record the move first, because the shutdown that abandon begins checks
	// for it.
	r.move.Store(&move{to: other.Got, err: err})
	abandon(err)
}

func (r *runner) moved() bool { return r.move.Load() != nil }

// An origin says what a runner inherits from its predecessor. The zero value
// describes the first runner of a call of Run.
type origin struct {
	replaces bool   // an earlier runner has reached a cluster, so an outage must not end Run
	cluster  string // the id of the cluster to use; "" for any
}

// successor returns the origin of the runner that should replace r, which has
// ended. ok is false if r ended for a reason other than a move.
func (r *runner) successor() (next origin, ok bool) {
	if m := r.move.Load(); m != nil {
		return origin{replaces: true, cluster: m.to}, true
	}

	// A replacement that reached no broker is replaced again, as only the first
	// connection's failure may end Run.
	return origin{replaces: true}, r.origin.replaces && r.unreachable.Load()
}

// runMembers runs m, and then a new member after each move.
func (c *Consumer) runMembers(ctx context.Context, m *member) error {
	for {
		ended := m.run(ctx)
		from, ok := m.successor()
		if !ok || m.failed || m.transactional() { // a transaction's producer belongs to the old cluster
			return ended
		}

		m.log.Info("starting over once the handlers have returned", "reason", ended)
		m.awaitApplication(ctx)
		if m.cfg.dropIn.callerRestarts {
			return ended
		}

		next, err := c.replace(ctx, m, from)
		if next == nil {
			return errors.Join(ended, err)
		}
		m = next
	}
}

// awaitApplication waits until the application holds no record of m and its
// callbacks have returned, or until it shuts down. It could otherwise commit an
// old record's offset through the next member, or get OnAssign during OnLost.
func (m *member) awaitApplication(ctx context.Context) {
	ctx, cancel := m.loop.UntilStopped(ctx)
	defer cancel()

	select {
	case <-wait.Done(&m.shutdown.Workers):
	case <-ctx.Done():
	}
	m.assignments.AwaitCallbacks(ctx)
}

// replace makes a new member the running one. It returns nil during shutdown.
func (c *Consumer) replace(ctx context.Context, old *member, from origin) (*member, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || wait.Closed(ctx.Done()) {
		return nil, nil
	}

	next, err := newMember(ctx, c, old.cfg, old.delivery, from)
	if err != nil {
		return nil, err
	}
	next.restore(c.changes)
	c.member = next
	return next, nil
}

// changes holds the settings that the application has changed during Run. They
// outlive a member. A nil field is unchanged.
type changes struct {
	subscription *topics.Subscription
	labels       *map[string]string
	capacity     *int32
}

// restore applies changed settings, without waiting for a connection.
func (m *member) restore(to changes) {
	if to.subscription != nil {
		m.topics.Subscribe(to.subscription)
		m.topics.RefreshSoon()
	}
	m.loop.Restore(to.labels, to.capacity)
}

// change applies a setting to the running member, and records it for later ones.
func (c *Consumer) change(apply func(*member) error, record func(*changes)) error {
	current, err := c.running()
	if err != nil {
		return err
	}

	err = apply(current)
	if err != nil && !current.betweenClusters(err) {
		return err
	}

	c.mu.Lock()
	record(&c.changes)
	next := c.member
	recorded := c.changes
	c.mu.Unlock()

	// A member that has replaced this one meanwhile was built without the
	// change.
	if next != nil && next != current {
		next.restore(recorded)
	}
	return nil
}

// betweenClusters reports whether a call failed only because m is being replaced.
func (m *member) betweenClusters(err error) bool {
	_, replaced := m.successor()
	return replaced && errors.Is(err, ErrNotRunning)
}

// commitResult keeps a commit during a move from looking like the end of Run.
func (m *member) commitResult(offsets commit.Offsets, err error) error {
	if m.betweenClusters(err) {
		return notOwned(offsets)
	}
	return err
}

func notOwned(offsets commit.Offsets) error {
	failed := commit.Failures{}
	for p := range offsets {
		failed[p] = ErrNotOwned
	}
	return failed.Err()
}

// runAll runs the given readerRun, and then a new one after each move.
func (r *Reader) runAll(ctx context.Context, run *readerRun, deliver handlerDelivery) error {
	for {
		ended := run.run(ctx)
		from, ok := run.successor()
		if !ok || run.firstFailure() != nil || slices.ContainsFunc(r.cfg.Ranges, boundToCluster) {
			return ended
		}

		run.log.Info("starting over once the handlers have returned", "reason", ended)
		select {
		case <-run.ranges.Done():
		case <-r.stopped:
		case <-ctx.Done():
		}

		next, err := r.replace(ctx, deliver, from)
		if next == nil {
			return errors.Join(ended, err)
		}

		// What the application has handled so far belongs to the old cluster's
		// topics.
		if run.moved() {
			deleted := next.callback(r.cfg.OnDeleted)
			for _, p := range run.ranges.All() {
				deleted(p) // a failure ends the next run
			}
		}
		run = next
	}
}

// boundToCluster reports whether a range would select other records in another
// cluster.
func boundToCluster(r Range) bool { return r.To.To != ToNever || r.From.From == callbacks.FromOffset }

// replace makes a new run the current one. It returns nil during shutdown.
func (r *Reader) replace(ctx context.Context, deliver handlerDelivery, from origin) (*readerRun, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closing || wait.Closed(ctx.Done()) {
		return nil, nil
	}

	run, err := newReaderRun(ctx, r, deliver, from)
	if err != nil {
		return nil, err
	}
	r.run = run
	return run, nil
}
