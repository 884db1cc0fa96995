package saramawrap_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// shortSession is the session timeout of a member whose request hangs.
const shortSession = 5 * time.Second

// A play is one run of a story. Its subject has the fault, and its peer has
// none. Each has one partition, so that no two claims compete for the fault.
type play struct {
	*rig
	story
	wrapped bool
	window  *window
	ledger  *ledger

	subject *app
	others  []*app
	all     []*app // with those that have stopped

	triggered atomic.Bool
	claims    atomic.Int32                  // that the subject has begun
	beats     atomic.Int32                  // its heartbeats that have passed
	hanging   atomic.Pointer[chan struct{}] // holds up all its requests until it is closed
	held      atomic.Int32                  // its requests that hang
	written   int                           // records in each partition
}

// perform runs a story, and returns its costs.
func perform(t *testing.T, s story, wrapped bool) map[cost]int {
	p := &play{rig: startRig(t, 2, 2, 0), story: s, wrapped: wrapped, window: &window{story: s}, ledger: newLedger()}
	p.prepare()
	before := p.startMembers()
	p.writeAndWait()

	p.trigger()
	p.awaitRecovery()
	p.writeAndWait()

	_, after := p.settle(append(p.others, p.subject)...)
	costs := p.countRecords()
	costs[rebalances] = int(after - before)
	for _, a := range p.all {
		costs[consumeErrors] += strings.Count(a.steps(), "error")
	}
	p.Logf("%d hits, and costs of %v", p.window.hits(), costs)
	p.expectHits()

	p.expectOrder()
	return costs
}

// prepare commits the start, so that a lost offset shows as skipped records. It
// keeps fetches off the coordinator's connection, where they would race with a
// cut.
func (p *play) prepare() {
	fake := p.cluster.Fake()
	for partition := range int32(p.partitions) {
		p.must(fake.MoveTopicPartition(p.name, partition, 1-fake.CoordinatorFor(p.name)))
		p.commit(partition, 0, "")
	}

	p.must(fake.CreateTopic("other", 1, nil))
	p.must(fake.CreateTopic("__consumer_offsets", 1, nil)) // or Sarama waits 2 s for it after each failed lookup
}

// member returns a member without faults.
func (p *play) member(name string) setup {
	var s setup
	switch {
	case !p.wrapped:
		s.open = sarama.NewConsumerGroup
	case p.options.callbacks:
		s = p.ledger.resume(p.rig, p.options.starts)
	default:
		s.unwatched = true
	}
	if p.options.assignors {
		s.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
		s.Bridge = p.options.bridge
	}

	s.attached = p.wrapped && p.options.attached

	s.cleanup = func(session sarama.ConsumerGroupSession) {
		if p.options.manual {
			session.Commit()
		}
	}
	s.adjust = func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyRoundRobin()}
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
		c.Consumer.Offsets.AutoCommit.Enable = !p.options.manual
		c.Metadata.Retry.Backoff = 10 * time.Millisecond
		if p.options.static {
			c.Consumer.Group.InstanceId = name
		}
	}
	return s
}

func (p *play) startOther(name, topic string) {
	s := p.member(name)
	s.topic = topic
	a := p.start(name, s)
	p.others = append(p.others, a)
	p.all = append(p.all, a)
}

func (p *play) startSubject() {
	s := through(p.member("subject"), p.edit)
	adjust, cleanup := s.adjust, s.cleanup
	s.adjust = func(c *sarama.Config) {
		adjust(c)
		if p.fault == hangs {
			c.Consumer.Group.Session.Timeout = shortSession
		}
	}

	// The old pod of a restart calls Consume once more, to learn that it is
	// closed.
	isNew := p.triggered.Load()
	s.consume = func() {
		if p.triggered.Load() && isNew == (p.moment.trigger == restart) {
			p.window.openAt(inConsume)
		}
	}
	s.cleanup = func(session sarama.ConsumerGroupSession) {
		if p.triggered.Load() {
			p.window.openAt(inCleanup)
		}
		cleanup(session)
	}
	s.claim = func() error {
		p.window.close()
		p.claims.Add(1)
		return nil
	}

	p.subject = p.start("subject", s)
	p.all = append(p.all, p.subject)
}

// startMembers returns the generation in which the group has settled.
func (p *play) startMembers() int32 {
	if p.leads {
		p.startSubject()
		p.settle(p.subject)
		p.startOther("peer", "")
	} else {
		p.startOther("peer", "")
		p.settle(p.others...)
		p.startSubject()
	}

	_, generation := p.settle(p.all...)
	return generation
}

func (p *play) trigger() {
	p.claims.Store(0)
	p.triggered.Store(true)
	p.window.openAt(atOnce)

	switch p.moment.trigger {
	case nothing:
		p.claims.Add(1) // the claim may go on
	case rebalance:
		p.startOther("visitor", "other")
	case cancellation:
		p.subject.interrupt(nil)
	case handlerFailure:
		p.subject.failures <- errStore
	case restart:
		p.subject.stop()
		p.window.close()
		if !p.options.static {
			p.settle(p.others...)
		}
		p.startSubject()
	}
}

// edit sees each request of the subject.
func (p *play) edit(x *faultnet.Exchange) {
	if p.fault == hangs {
		defer p.keepWhileWaiting(x)
	}

	if !p.window.picks(x.Request) {
		if over := p.hanging.Load(); over != nil {
			<-*over
		}
		if isPeriodic(x.Request) {
			p.beats.Add(1)
		}
		return
	}

	switch p.fault {
	case cut:
		x.Response = x.Request.ResponseKind() // the broker does not see the request
		x.Close()
	case hangs:
		p.hang(x)
	default:
		refuse(x, p.fault == denied)
	}
}

// hang holds a request for the session timeout. If the subject sends no
// heartbeats meanwhile, it waits until the group has gone on without it.
func (p *play) hang(x *faultnet.Exchange) {
	p.held.Add(1)
	defer p.held.Add(-1)

	// Sarama sends this to any broker. Hold up the others, whichever it has
	// chosen.
	if x.Request.Key() == kmsg.FindCoordinator.Int16() {
		over := make(chan struct{})
		defer close(over)
		p.hanging.Store(&over)
	}
	x.Wait(shortSession)

	beats := p.beats.Load()
	isSubject := func(m kfake.GroupMember) bool { return m.ClientID == "subject" }
	ended := poll.Within(embeddedtest.Patience, 2*time.Millisecond, func() bool {
		group := p.cluster.Fake().GroupInfo(p.name)
		return p.beats.Load() > beats || group.State == "Stable" && !slices.ContainsFunc(group.Members, isSubject)
	})
	if !ended {
		p.Error("the subject is a member without heartbeats, want it removed")
	}
}

func (p *play) awaitRecovery() {
	embeddedtest.Eventually(p, "the subject reads again", func() bool {
		return p.window.isClosed() && p.claims.Load() > 0
	})

	// An attachment's request hangs on a connection of its own.
	embeddedtest.Eventually(p, "no request hangs", func() bool { return p.held.Load() == 0 })

	// The fault may have ended the session. Only one that lasts sends
	// heartbeats.
	beats := p.beats.Load()
	embeddedtest.Eventually(p, "its session lasts", func() bool { return p.beats.Load() > beats+1 })
	p.settle(append(p.others, p.subject)...)
}

// writeAndWait adds a record to each partition, and waits until they are
// handled.
func (p *play) writeAndWait() {
	for partition := range int32(p.partitions) {
		record := &sarama.ProducerMessage{Topic: p.name, Partition: partition, Timestamp: timeOf(int64(p.written))}
		config := sarama.NewConfig()
		config.Producer.Partitioner = sarama.NewManualPartitioner
		embeddedtest.Send(p, p.addrs, config, record)

		embeddedtest.Eventually(p, "the new record is handled", func() bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.handled[fmt.Sprintf("%d@%d", partition, p.written)] > 0
		})
	}
	p.written++
}

func (p *play) countRecords() map[cost]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	costs := map[cost]int{skips: p.written*p.partitions - len(p.handled)}
	for _, n := range p.handled {
		costs[repeats] += n - 1
	}
	return costs
}

// expectHits keeps a moment from testing nothing.
func (p *play) expectHits() {
	everything := "all"
	if p.moment.name == "before a lone join" {
		everything = "attached all"
	}
	if !p.wrapped || p.options.name != everything {
		return
	}

	// A second refresh could close the connection that SyncGroup needs.
	want := p.moment.name != "planning" || p.request != kmsg.Metadata
	if got := p.window.hits() > 0; got != want {
		p.Errorf("the subject has sent the request in that moment: %v, want %v", got, want)
	}
}

// Sessions without partitions have no callbacks.
var sessions = regexp.MustCompile(`^(assign (setup cleanup )?(revoke|lost\(\w+\)) |setup cleanup |error: )*$`)

func (p *play) expectOrder() {
	for _, a := range p.all {
		a.stop()
		if !sessions.MatchString(a.steps() + " ") {
			p.Errorf("%s: got %q, want each session between its callbacks", a.Name, a.steps())
		}
	}
}
