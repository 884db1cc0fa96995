package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

const partitions = 4

// A group holds the running instances of the service and their cluster. Your
// own program does not need this file.
type group struct {
	cluster  *embedded.Cluster
	members  []*member // the running instances, oldest first
	produced int64

	seen               sync.Map // set of the processed records' values; each record has a unique value
	distinct, repeated atomic.Int64
}

type member struct {
	version string
	working atomic.Bool
	cancel  context.CancelFunc
	done    chan error
}

func newGroup(ctx context.Context) (*group, error) {
	cluster, err := showcase.Cluster(ctx, embedded.Topic{Name: "orders", Partitions: partitions})
	if err != nil {
		return nil, err
	}
	return &group{cluster: cluster}, nil
}

func (g *group) start(ctx context.Context, v version) {
	m := &member{version: v.name, done: make(chan error, 1)}
	ctx, m.cancel = context.WithCancel(ctx)
	g.members = append(g.members, m)
	go func() {
		m.done <- v.run(ctx, g.cluster.Addrs(), func(value []byte) error {
			m.working.Store(true)
			if _, again := g.seen.LoadOrStore(string(value), true); again {
				g.repeated.Add(1)
			} else {
				g.distinct.Add(1)
			}
			return nil
		})
	}()
}

func (g *group) stopOldest() error {
	m := g.members[0]
	g.members = g.members[1:]
	m.cancel()
	if err := <-m.done; err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("version %s: %w", m.version, err)
	}
	return nil
}

// settle produces records until every member has processed at least one record.
// It checks the newest member first. It then waits until all produced records
// are processed.
func (g *group) settle(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var versions []string
	for _, m := range slices.Backward(g.members) {
		versions = slices.Insert(versions, 0, m.version)
		for m.working.Store(false); !m.working.Load(); time.Sleep(50 * time.Millisecond) {
			if err := g.produce(ctx); err != nil {
				return fmt.Errorf("waiting for version %s to process a record: %w", m.version, err)
			}
		}
	}
	if err := embedded.Wait(ctx, func() bool { return g.distinct.Load() == g.produced }); err != nil {
		return fmt.Errorf("%d of %d records were processed: %w", g.distinct.Load(), g.produced, err)
	}
	fmt.Fprintf(out, "%v: all members consume, no record is missing\n", versions)
	return nil
}

func (g *group) produce(ctx context.Context) error {
	for p := range int32(partitions) {
		if err := g.cluster.Produce(ctx, "orders", p, 1); err != nil {
			return err
		}
		g.produced++
	}
	return ctx.Err()
}

func (g *group) close() (err error) {
	defer g.cluster.Close()
	for _, m := range g.members {
		m.cancel()
	}
	for len(g.members) > 0 {
		err = errors.Join(err, g.stopOldest())
	}
	return err
}
