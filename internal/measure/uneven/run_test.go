//go:build e2e

package uneven

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A scenario describes one run.
type scenario struct {
	profile profile
	mode    mode
	setup   setup
	seed    uint64
	length  time.Duration // defaults to the workload's
	trace   bool          // fills result.timeline
}

// newScenario returns the scenario with the named workload, mode and setup. Its
// seed is 1.
func newScenario(t *testing.T, workload, mode, setup string) scenario {
	t.Helper()
	return scenario{
		profile: selectByName(t, profiles, workload)[0],
		mode:    selectByName(t, modes, mode)[0],
		setup:   selectByName(t, setups, setup)[0],
		seed:    1,
	}
}

func (s scenario) String() string {
	return fmt.Sprintf("%v, %v, %v, seed %d", s.profile, s.mode, s.setup, s.seed)
}

// run runs a scenario once, on virtual time. An error of a member fails the
// test. Call it outside a synctest bubble.
func run(t *testing.T, s scenario) (r result) {
	t.Helper()
	var err error
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "uneven", Partitions: partitions})
		commits, reports := countCommits(c)
		r, err = runOn(t.Context(), s, c.Addrs(), "uneven")
		r.commits, r.reports = commits.Load(), reports.Load()
	})
	if err != nil {
		t.Errorf("%v: %v", s, err)
	}
	return r
}

func countCommits(c *embedded.Cluster) (commits, reports *atomic.Int64) {
	commits, reports = new(atomic.Int64), new(atomic.Int64)
	c.Fake().ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		request := r.(*kmsg.OffsetCommitRequest)
		count := commits
		if strings.HasSuffix(request.Group, ".assignkit-load") {
			count = reports
		}
		for _, topic := range request.Topics {
			count.Add(int64(len(topic.Partitions)))
		}
		return nil, nil, false
	})
	return commits, reports
}

func runOn(ctx context.Context, s scenario, brokers []string, topic string) (result, error) {
	load := s.profile.workload(s.seed)
	s.length = cmp.Or(s.length, load.length)
	g := &group{
		scenario: s, load: load, brokers: brokers, topic: topic,
		draining: make(chan struct{}), byID: map[string]*member{}, downstream: make(limit, fleet),
	}
	g.fail(g.measure(ctx))
	g.close()
	return g.result, g.err
}

func (g *group) measure(ctx context.Context) error {
	if err := g.join(fleet+g.load.extra, ""); err != nil {
		return err
	}
	if err := g.settle(); err != nil {
		return err
	}
	defer g.drain()
	defer g.finish()
	return g.produce(ctx)
}
