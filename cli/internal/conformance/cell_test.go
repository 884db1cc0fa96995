//go:build e2e

package conformance

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// The topic has four partitions. The test policies assign only three, which
// distinguishes their result from that of any default assignor.
const partitions, byPolicy = 4, 3

// A cell tests one feature in one client or broker. It fills one cell of the
// table in docs/assign/use-in-other-clients.md.
type cell struct {
	*testing.T
	host                               host
	dir, spec, topic, tier, conversion string
	besideEager, refused               bool
	wraps                              bool   // a wrapper surrounds the policy
	eagerSarama                        bool   // even for a cooperative policy
	unmeasured                         bool   // the application has no signals
	policy                             string // spec, without that wrapper
	cluster                            *embedded.Cluster
	grow                               func() // adds a second member
	explain                            func() // logs the explanation of partition 0
	rejoin, stop                       func()

	mu           sync.Mutex
	log          strings.Builder
	offered      string // contains the protocol name
	member       string
	sent, latest round
	wire         []string // the encoded joins and assignments
}

type round struct {
	protocol.Assignment
	generation int32
}

// start starts a member with the given strategy, and waits until the member has
// an assignment.
func (c *cell) start(spec string) {
	c.policy, c.spec = spec, c.wrap(spec)
	c.grow = c.startFollower
	c.host.start(c)
	c.Cleanup(c.stop)
	c.await(func() bool { return c.last().generation > 0 })
}

func (c *cell) rebalance() {
	before := c.last().generation
	c.rejoin()
	c.await(func() bool { return c.last().generation > before })
}

// outcome waits for the feature to work, or for a warning with the given text.
func (c *cell) outcome(warning string, works func() bool) string {
	c.await(func() bool { return works() || c.logged(warning) })
	switch {
	case !c.logged(warning):
		return "yes"
	case c.refused:
		return "fails"
	}
	return "warns"
}

func (c *cell) owns(n int) func() bool {
	return func() bool { return strategy.Count(c.last().Partitions) == n }
}

// brokers starts the cluster if necessary, and returns its addresses. It
// records the assignments in the leader's SyncGroup requests.
func (c *cell) brokers() []string {
	if c.cluster == nil {
		c.cluster = embeddedtest.Start(c.T, embedded.Options{}, embedded.Topic{Name: c.topic, Partitions: partitions})
		c.cluster.Fake().Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
			switch q := request.(type) {
			case *kmsg.JoinGroupRequest:
				c.update(func() { c.offered = q.Protocols[0].Name })
				c.noteBytes("join "+q.Protocols[0].Name, q.Protocols[0].Metadata)
				return c.readmit(q)
			case *kmsg.SyncGroupRequest:
				for _, m := range q.GroupAssignment {
					c.noteBytes("assignment", m.MemberAssignment)
					a, _ := protocol.DecodeAssignment(m.MemberAssignment)
					c.update(func() { c.member, c.sent = m.MemberID, round{a, q.Generation} })
				}
			case *kmsg.HeartbeatRequest: // the member has its assignment now
				c.update(func() {
					if c.sent.generation == q.Generation {
						c.latest = c.sent
					}
				})
			}
			return nil, nil, false
		})
	}
	return c.cluster.Addrs()
}

// readmit lets a restarted static member rejoin without a rebalance. Kafka does
// this for a follower even if the follower's metadata has changed.
func (c *cell) readmit(q *kmsg.JoinGroupRequest) (kmsg.Response, error, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.MemberID != "" || q.InstanceID == nil || c.member == "" {
		return nil, nil, false
	}
	c.cluster.Fake().KeepControl()
	r := q.ResponseKind().(*kmsg.JoinGroupResponse)
	r.MemberID = c.member
	r.LeaderID = "another"
	r.Generation = c.sent.generation
	r.ProtocolType = &q.ProtocolType
	r.Protocol = &q.Protocols[0].Name
	return r, nil, true
}

func (c *cell) record(generation int32, a protocol.Assignment) {
	c.update(func() { c.latest = round{a, generation} })
}

func (c *cell) last() (r round) {
	c.update(func() { r = c.latest })
	return r
}

func (c *cell) Write(p []byte) (int, error) {
	c.update(func() { c.log.Write(p) })
	return len(p), nil
}

func (c *cell) logged(text string) (found bool) {
	c.update(func() { found = text != "" && strings.Contains(c.log.String(), text) })
	return found
}

func (c *cell) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(c, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func (c *cell) labels() map[string]string { return map[string]string{"host": "h", "tier": c.tier} }

func (c *cell) assignor() strategy.Assignor {
	a, err := strategy.Parse(c.spec)
	c.must(err)
	c.Cleanup(func() { strategy.Close(a) })
	return a
}

// write replaces a file at once. A member that sees one half written waits for
// the rest, and so ignores it in the next rebalance.
func (c *cell) write(name, text string) string {
	path := filepath.Join(c.dir, name)
	c.must(os.WriteFile(path+".new", []byte(text), 0o600))
	c.must(os.Rename(path+".new", path))
	return path
}

func (c *cell) background(run func(context.Context)) { c.stop = background(c.Context(), run) }

func (c *cell) update(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cell) await(is func() bool) { embeddedtest.Eventually(c.T, "it works or warns", is) }

func (c *cell) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}
