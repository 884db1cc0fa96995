package saramawrap_test

import (
	"context"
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

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// shortSession is the subject's session timeout if the play waits for it.
const shortSession = 5 * time.Second

// outlastsASession reports whether a request hangs, or a guest must expire.
func (s story) outlastsASession() bool { return s.fault == hangs || s.request == kmsg.LeaveGroup }

// A play is one run of a story. Its subject has the fault, and its peer has
// none. Each has one partition, so that no two claims compete for the fault.
// If a partition is to move, the peer reads another topic, and the subject
// shares the two partitions with a visitor.
type play struct {
	*rig
	story
	wrapped bool
	window  *window
	ledger  *ledger

	subject *app
	others  []*app
	all     []*app // with those that have stopped
	before  int32  // the generation before the trigger

	triggered atomic.Bool
	syncFails atomic.Bool                   // the subject's next SyncGroup gets the error of the twist
	claims    atomic.Int32                  // that the subject has begun
	beats     atomic.Int32                  // its heartbeats that have passed
	cutAt     atomic.Int32                  // the value of beats at the cut
	hanging   atomic.Pointer[chan struct{}] // holds up all its requests until it is closed
	held      atomic.Int32                  // its requests that hang
	written   int                           // records in each partition
}

// perform runs a story, and returns its costs.
func perform(t *testing.T, s story, wrapped bool) map[cost]int {
	p := &play{rig: startRig(t, 3, 2, 0), story: s, wrapped: wrapped, window: &window{story: s}, ledger: newLedger()}
	p.prepare()
	p.startMembers()
	p.writeAndWait()

	p.trigger()
	p.awaitRecovery()
	p.writeAndWait()

	after := p.awaitStable(append(p.others, p.subject)...)
	costs := p.countRecords()
	costs[rebalances] = int(after - p.before)
	for _, a := range p.all {
		costs[consumeErrors] += strings.Count(a.steps(), "error")
	}
	p.Logf("%d hits, and costs of %v", p.window.hits(), costs)
	p.expectHits()

	p.expectOrder()
	return costs
}

// prepare commits the start offset, so that a lost offset shows as skipped
// records. It gives the coordinator and each partition a broker of their own,
// because a fetch on the same connection would race with a cut.
func (p *play) prepare() {
	fake := p.cluster.Fake()
	for partition := range int32(p.partitions) {
		p.must(fake.MoveTopicPartition(p.name, partition, (fake.CoordinatorFor(p.name)+1+partition)%3))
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
		if p.options.cooperative {
			c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
		}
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
	if name == "visitor" {
		// A static visitor would not leave when it stops.
		s = adjusted(s, func(c *sarama.Config) { c.Consumer.Group.InstanceId = "" })
	}
	if name == "visitor" && p.moment.twist == staleCommit {
		s = adjusted(s, func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false })
	}

	hooks := claimHooks{begins: func(int32) {}, revoked: func(session sarama.ConsumerGroupSession) {
		if p.moment.twist == slowPeer && p.triggered.Load() {
			p.awaitHit()
		}
		s.cleanup(session)
	}}
	p.others = append(p.others, p.startHooked(name, s, hooks))
}

// claimHooks are called around the handler's ConsumeClaim.
type claimHooks struct {
	begins  func(partition int32)
	revoked func(sarama.ConsumerGroupSession) // the claim has ended in a session that goes on
}

// A hookedGroup adds claimHooks to the handler that it gets.
type hookedGroup struct {
	sarama.ConsumerGroup
	hooks claimHooks
}

func (g hookedGroup) Consume(ctx context.Context, topics []string, handler sarama.ConsumerGroupHandler) error {
	return g.ConsumerGroup.Consume(ctx, topics, hookedHandler{handler, g.hooks})
}

func (g hookedGroup) Rejoin(reason string) error {
	return g.ConsumerGroup.(saramawrap.Group).Rejoin(reason)
}

type hookedHandler struct {
	sarama.ConsumerGroupHandler
	hooks claimHooks
}

func (h hookedHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	h.hooks.begins(claim.Partition())
	err := h.ConsumerGroupHandler.ConsumeClaim(s, claim)
	if err == nil && s.Context().Err() == nil {
		h.hooks.revoked(s)
	}
	return err
}

func (p *play) startHooked(name string, s setup, hooks claimHooks) *app {
	// The loop must not use the group before it is replaced.
	hooked := make(chan struct{})
	consume := s.consume
	s.consume = func() {
		<-hooked
		if consume != nil {
			consume()
		}
	}
	a := p.start(name, s)
	a.group = hookedGroup{a.group, hooks}
	close(hooked)

	p.all = append(p.all, a)
	return a
}

// awaitHit holds up its caller until the wrapper has sent the story's request.
func (p *play) awaitHit() {
	isHit := func() bool { return p.window.hits() > 0 }
	if p.wrapped && !poll.Within(embeddedtest.Patience, 2*time.Millisecond, isHit) {
		p.Errorf("the subject sends no %s, want one while it waits", p.request.Name())
	}
}

func (p *play) startSubject() {
	s := through(p.member("subject"), p.edit)
	adjust, cleanup := s.adjust, s.cleanup
	s.adjust = func(c *sarama.Config) {
		adjust(c)
		if p.outlastsASession() {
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
			p.awaitReconnection()
		}
		cleanup(session)
	}
	if p.wrapped && p.moment.twist == slowSave {
		s.Callbacks = callbacks.Chain(s.Callbacks, callbacks.Funcs{
			OnRevoke: func(context.Context, *callbacks.Revocation) error {
				p.awaitHit()
				return nil
			},
			OnLost: func(context.Context, *callbacks.Loss) error { return nil },
		})
	}

	p.subject = p.startHooked("subject", s, claimHooks{
		begins: func(partition int32) {
			if p.window.noteClaim(partition) {
				p.claims.Add(1)
			}
		},
		revoked: func(session sarama.ConsumerGroupSession) {
			// Close too may end a claim just before its session. A commit
			// here would then escape the fault by chance.
			if p.triggered.Load() && p.moment.trigger == arrival {
				p.window.openAt(afterRevocation)
				cleanup(session)
			}
		},
	})
}

// awaitReconnection waits for the first heartbeat after a cooperative join was
// cut. The heartbeat that has waited for the join fails, and Sarama closes the
// connection once more. That would break a manual commit by chance.
func (p *play) awaitReconnection() {
	if !p.options.cooperative || p.moment.name != "join" || p.fault != cut {
		return
	}
	if !poll.Within(embeddedtest.Patience, 2*time.Millisecond, func() bool { return p.beats.Load() > p.cutAt.Load() }) {
		p.Error("the subject sends no heartbeat after the cut, want one")
	}
}

func (p *play) startMembers() {
	var peersTopic string
	if p.moment.trigger == arrival || p.moment.trigger == departure {
		peersTopic = "other"
	}

	if p.leads {
		p.startSubject()
		p.awaitStable(p.subject)
		p.startOther("peer", peersTopic)
	} else {
		p.startOther("peer", peersTopic)
		p.awaitStable(p.others...)
		p.startSubject()
	}
	p.before = p.awaitStable(p.all...)

	if p.moment.trigger == departure {
		p.startOther("visitor", "")
		p.before = p.awaitStable(p.all...)
	}
}

// awaitStable waits until the readers of the topic have equal shares, and no
// guest is left. It returns the generation. Equal shares show that the second
// round of a cooperative rebalance is over.
func (p *play) awaitStable(apps ...*app) (generation int32) {
	p.Helper()
	readers := slices.DeleteFunc(slices.Clone(apps), func(a *app) bool { return a.topic != "" })
	embeddedtest.Eventually(p, "the group is stable", func() bool {
		var claims assignment
		claims, generation = p.assignmentOf(apps)
		isUnequal := func(a *app) bool { return len(claims[a.Name]) != p.partitions/len(readers) }
		if claims == nil || slices.ContainsFunc(readers, isUnequal) {
			return false
		}

		group := p.cluster.Fake().GroupInfo(p.name)
		isGuest := func(m kfake.GroupMember) bool { return hasGuestsID(m.ClientID) }
		return group.State == "Stable" && group.Epoch == generation && !slices.ContainsFunc(group.Members, isGuest)
	})
	return generation
}

func (p *play) trigger() {
	p.claims.Store(0)
	p.triggered.Store(true)
	p.syncFails.Store(p.moment.opens == afterFailedSync)
	p.window.openAt(atOnce)
	p.window.openAt(inRebalance)

	switch p.moment.trigger {
	case nothing:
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
			p.awaitStable(p.others...)
		}
		p.startSubject()
	case arrival:
		p.startOther("visitor", "")
	case departure:
		claims, _ := p.assignmentOf(p.others)
		p.window.limitTo(claims["visitor"][0])
		p.others[1].stop()
		p.others = p.others[:1]
	case rejoining:
		if p.wrapped {
			p.must(p.subject.rejoin())
		} else {
			p.subject.interrupt(nil)
		}
	}
}

// edit sees each request of the subject.
func (p *play) edit(x *faultnet.Exchange) {
	if p.outlastsASession() {
		defer p.keepWhileWaiting(x)
	}

	if x.Request.Key() == kmsg.SyncGroup.Int16() && p.syncFails.Swap(false) {
		p.awaitLeadersSync(x)
		refuse(x, p.moment.twist == deniedSync)
		p.window.openAt(afterFailedSync)
		return
	}

	if !p.window.picks(x) {
		if over := p.hanging.Load(); over != nil {
			<-*over
		}
		if isPeriodic(x.Request) {
			p.beats.Add(1)
		}
		return
	}

	p.awaitLeadersSync(x)
	switch p.fault {
	case cut:
		p.cutAt.Store(p.beats.Load())
		x.Response = x.Request.ResponseKind() // the broker does not see the request
		x.Close()
	case hangs:
		p.hang(x)
	default:
		refuse(x, p.fault == denied)
	}
}

// awaitLeadersSync holds a follower's SyncGroup until the leader has sent its
// own. The coordinator refuses commits until then, so the follower's last
// commit would fail by chance.
func (p *play) awaitLeadersSync(x *faultnet.Exchange) {
	request, ok := x.Request.(*kmsg.SyncGroupRequest)
	if !ok || len(request.GroupAssignment) > 0 {
		return
	}
	synced := poll.Within(embeddedtest.Patience, 2*time.Millisecond, func() bool {
		group := p.cluster.Fake().GroupInfo(p.name)
		return group.State != "CompletingRebalance" || group.Epoch != request.Generation
	})
	if !synced {
		p.Error("the leader sends no SyncGroup, want one")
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
	switch {
	case p.moment.trigger == nothing:
		embeddedtest.Eventually(p, "the fault is over", p.window.isClosed)
	case p.rebalancesCooperatively() && p.moment.trigger != departure:
		// The subject's claim may go on, so no new one shows the end.
		p.awaitGeneration(p.before+1, append(p.others, p.subject)...)
		p.awaitStable(append(p.others, p.subject)...)
		p.window.close()
	default:
		embeddedtest.Eventually(p, "the subject reads again", func() bool {
			return p.window.isClosed() && p.claims.Load() > 0
		})
	}

	// An attachment's request hangs on a connection of its own.
	embeddedtest.Eventually(p, "no request hangs", func() bool { return p.held.Load() == 0 })

	// The fault may have ended the session. Only one that lasts sends
	// heartbeats.
	beats := p.beats.Load()
	embeddedtest.Eventually(p, "its session lasts", func() bool { return p.beats.Load() > beats+1 })
	p.awaitStable(append(p.others, p.subject)...)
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
	switch {
	case p.options.cooperative:
		everything = "cooperative all"
	case p.moment.name == "before a lone join":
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

// In a cooperative session, callbacks also come between Setup and Cleanup.
var cooperativeSessions = regexp.MustCompile(strings.ReplaceAll(
	`^(assign RELEASE|(assign )?setup (assign |RELEASE)*cleanup (RELEASE){0,2}|error: )*$`,
	"RELEASE", `(revoke |lost\(\w+\) )`))

func (p *play) expectOrder() {
	sessions := sessions
	if p.options.cooperative {
		sessions = cooperativeSessions
	}
	for _, a := range p.all {
		a.stop()
		if !sessions.MatchString(a.steps() + " ") {
			p.Errorf("%s: got %q, want each session between its callbacks", a.Name, a.steps())
		}
	}
}
