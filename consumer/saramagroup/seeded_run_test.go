package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A seededRun plays a script on one implementation of the group.
type seededRun struct {
	*seededScript
	options *saramagroup.Options // nil selects Sarama's group

	t       *testing.T
	cluster *seededCluster
	client  sarama.Client // nil unless the script shares it
	group   sarama.ConsumerGroup
	errors  <-chan error // nil if unread or closed
	changed chan struct{}
	result  seededNotes // the notes at the end of the script
	broken  bool        // Errors() has had a network error

	mu       sync.Mutex
	round    int
	notes    seededNotes
	members  []string                 // member ids, in order of appearance
	known    map[seededPartition]bool // the group has subscribed to these before
	paused   []seededPartition
	fault    seededFault
	injected bool
	until    time.Time // when a lingering fault ends
	moment   seededMoment
	atMoment func()
	requests map[kmsg.Key]int
}

func newSeededRun(s *seededScript, options *saramagroup.Options) *seededRun {
	return &seededRun{
		seededScript: s, options: options,
		notes: seededNotes{}, known: map[seededPartition]bool{}, requests: map[kmsg.Key]int{},
	}
}

// play runs the script and sets r.result.
func (r *seededRun) play(t *testing.T) {
	r.t = t
	r.changed = make(chan struct{}, 1)
	r.noteBlocking(r.playScript)
	r.update(func() { r.result = maps.Clone(r.notes) })
}

// seededBlocked is the subject of a wait that never ends.
const seededBlocked = "Blocked"

// seededTimeout is the panic with which await abandons a script.
type seededTimeout string

// noteBlocking runs steps, and notes a wait of theirs that times out.
func (r *seededRun) noteBlocking(steps func()) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case seededTimeout:
			r.note(seededBlocked, "waits in vain for %s", cause)
		default:
			panic(cause)
		}
	}()
	steps()
}

func (r *seededRun) playScript() {
	t := r.t
	r.cluster = startSeededCluster(t, r.seededScript)
	proxy := faultnet.New(embeddedtest.Dialer{}.DialContext)
	config := r.config()
	config.Net.Proxy.Dialer = proxy
	r.group, r.client = r.open(config, r.shared)
	if !r.unread {
		r.errors = r.group.Errors()
	}
	proxy.SetEdit(r.relay)
	for _, round := range r.rounds {
		r.update(func() { r.round++ })
		r.playRound(round)
	}
	r.update(func() { r.round++ })
	last := r.rounds[len(r.rounds)-1]
	if last.end != seededClose {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		wait := r.consume(cancelled, r.handler(last), false)
		wait()
		r.close()
	}
	wait := r.consume(t.Context(), r.handler(last), false)
	wait()
	r.errors = r.group.Errors()
	r.await("Errors() to be closed", func() bool { return r.errors == nil })
	r.noteGroup()
}

func (r *seededRun) config() *sarama.Config {
	config := embeddedtest.NewConfig() // sarama.NewConfig, with an in-memory dialer
	for _, setting := range r.settings {
		// On real time, a busy machine would make the control miss a short rebalance.
		if r.options != nil || setting != "short rebalances" {
			seededSettings[setting](config)
		}
	}
	return config
}

func (r *seededRun) open(config *sarama.Config, shared bool) (group sarama.ConsumerGroup, client sarama.Client) {
	fromAddrs, fromClient := sarama.NewConsumerGroup, sarama.NewConsumerGroupFromClient
	if r.options != nil {
		options := *r.options
		options.Logger = slog.New(slog.DiscardHandler)
		fromAddrs, fromClient = options.NewConsumerGroup, options.NewConsumerGroupFromClient
	}
	var err error
	if shared {
		client, err = sarama.NewClient(r.cluster.Addrs(), config)
		r.cluster.must(err)
		r.t.Cleanup(func() { _ = client.Close() })
		group, err = fromClient(seededGroup, client)
	} else {
		group, err = fromAddrs(r.cluster.Addrs(), seededGroup, config)
	}
	r.cluster.must(err)
	r.t.Cleanup(func() {
		wait := r.start("the final Close", func() { _ = group.Close() })
		r.noteBlocking(wait)
	})
	return group, client
}

// relay counts and delays the member's requests, and injects the armed fault.
func (r *seededRun) relay(x *faultnet.Exchange) {
	key := kmsg.Key(x.Request.Key())
	if key == kmsg.ApiVersions { // Sarama holds a mutex meanwhile, which would stop virtual time
		return
	}
	x.Wait(r.latency)
	var fault seededFault
	var atMoment func()
	r.update(func() {
		r.requests[key]++
		if r.moment == (seededMoment{key, r.requests[key]}) {
			atMoment = r.atMoment
		}
		if r.fault.key != key {
			return
		}
		if !r.injected && r.fault.lingers {
			r.until = time.Now().Add(seededLinger)
		}
		if r.fault.lasts || !r.injected || time.Now().Before(r.until) {
			fault = r.fault
			r.injected = true
		}
	})
	if atMoment != nil {
		atMoment()
	}
	if fault.key == key {
		fault.inject(x)
	}
}

func (r *seededRun) arm(f seededFault) {
	r.update(func() {
		r.fault = f
		r.injected = false
		r.until = time.Time{}
	})
}

func (r *seededRun) handler(round seededRound) *seededHandler {
	return &seededHandler{seededRound: round, run: r, reached: map[string]int64{}}
}

func (r *seededRun) playRound(round seededRound) {
	for _, p := range r.partitions {
		r.cluster.write(p, round.before)
	}
	if !round.fault.lastsFor(kmsg.Heartbeat) {
		r.arm(round.fault)
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	h := r.handler(round)
	if round.moment.nth > 0 {
		r.endEarly(ctx, h, cancel)
		return
	}
	wait := r.consume(ctx, h, round.event == seededVisit)
	if round.reads() {
		r.resume(h)
		if round.fault.lastsFor(kmsg.Fetch) {
			r.awaitFault(round.fault)
			r.arm(seededFault{})
		}
		h.awaitRecords(round.topics...)
		r.playEvent(h)
	}
	h.last.Store(true)
	switch round.end {
	case seededCancel:
		cancel()
	case seededReturn, seededFailure:
		h.stopping.Store(true)
		r.cluster.write(h.first(), 1)
	case seededEviction:
		r.cluster.evict(r.members[len(r.members)-1])
	case seededClose:
		h.closing.Store(true)
		r.close()
	case seededCloseClient:
		r.cluster.must(r.client.Close())
	case seededHeartbeat:
		r.arm(round.fault)
		r.awaitFault(round.fault)
		if round.fault.mayNotEndSession() {
			cancel()
		}
	}
	wait()
	r.arm(seededFault{})
	r.noteGroup()
	for _, p := range r.partitionsOf(round.topics...) {
		r.update(func() { r.known[p] = true })
	}
}

// endEarly cancels the context or closes the group while a request of the first
// join is on its way.
func (r *seededRun) endEarly(ctx context.Context, h *seededHandler, cancel func()) {
	if h.end == seededClose {
		r.closeEarly(ctx, h)
		return
	}
	r.update(func() { r.moment, r.atMoment = h.moment, cancel })
	wait := r.consume(ctx, h, false)
	wait()
	r.noteGroup()
	for _, p := range r.partitionsOf(h.topics...) {
		r.update(func() { r.known[p] = true })
	}
}

func (r *seededRun) closeEarly(ctx context.Context, h *seededHandler) {
	reached := false
	r.update(func() { r.moment, r.atMoment = h.moment, func() { r.update(func() { reached = true }) } })
	wait := r.start("Consume", func() {
		err := r.group.Consume(ctx, h.topics, seededIdler{})
		r.note("calls", "Consume ends cleanly: %t", mayEndAClosedJoin(err))
	})
	r.await("the moment", func() bool { return reached })
	r.close()
	wait()
	group := r.cluster.Fake().GroupInfo(seededGroup)
	if !r.has("static") {
		r.note("members", "none is left: %t", group == nil || len(group.Members) == 0)
	}
}

// A seededIdler is a handler whose calls depend on timing, and are not noted.
type seededIdler struct{}

func (seededIdler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (seededIdler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (seededIdler) ConsumeClaim(_ sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	return drain(c)
}

func (r *seededRun) playEvent(h *seededHandler) {
	switch {
	case h.fault.lastsFor(kmsg.OffsetCommit):
		r.awaitFault(h.fault)
	case h.event == seededVisit:
		r.visit(h)
	case h.event == seededPause:
		r.pause(h)
	case h.event == seededBreak:
		r.breakConnection(h)
	}
}

// breakConnection closes a connection during a request. Sarama always reports a
// failed fetch, and repeats a failed heartbeat silently.
func (r *seededRun) breakConnection(h *seededHandler) {
	key := []kmsg.Key{kmsg.Fetch, kmsg.Heartbeat}[r.seed%2]
	r.broken = false
	r.arm(seededFault{key: key})
	r.await("the connection to break", func() bool { return r.injected })
	if key == kmsg.Fetch && r.has("errors") {
		r.await("the failed fetch on Errors()", func() bool { return r.broken })
	}
	for _, p := range r.partitionsOf(h.topics...) {
		r.cluster.write(p, 2)
	}
	h.awaitRecords(h.topics...)
}

// visit lets a second member subscribe to topic b. Every strategy gives it that
// topic's partition, because it has no other and its id sorts first.
func (r *seededRun) visit(host *seededHandler) {
	config := r.config()
	config.ClientID, config.Consumer.Group.InstanceId = "a-visitor", ""
	group, _ := r.open(config, false)
	h := r.handler(host.seededRound)
	h.visitor = true
	wait := r.start("the visitor's Consume", func() {
		var err error
		for err == nil {
			err = group.Consume(r.t.Context(), []string{"b"}, h)
		}
		r.note("calls of the visitor", "Consume returns %s", describeSeededError(err))
	})
	h.awaitRecords("b")
	host.awaitRecords("a")
	h.closing.Store(true)
	waitClosed := r.start("the visitor's Close", func() { _ = group.Close() })
	waitClosed()
	wait()
	host.awaitRecords("a", "b")
}

func (r *seededRun) pause(h *seededHandler) {
	if len(h.topics) > 1 {
		r.group.Pause(map[string][]int32{"b": {0}})
	} else {
		r.group.PauseAll()
	}
	r.update(func() { r.paused = r.partitionsOf(h.topics[len(h.topics)-1]) })
}

// resume ends an earlier round's pause. It first waits for a heartbeat, by
// which time a claim that is not paused would receive its records.
func (r *seededRun) resume(h *seededHandler) {
	if r.paused == nil {
		return
	}
	r.await("the claims", func() bool { return h.claims(h.topics...) })
	var before int
	r.update(func() { before = r.requests[kmsg.Heartbeat] })
	r.await("a heartbeat", func() bool { return r.requests[kmsg.Heartbeat] > before })
	topic := r.paused[0].topic
	r.update(func() { r.paused = nil })
	if topic == "b" {
		r.group.Resume(map[string][]int32{"b": {0}})
	} else {
		r.group.ResumeAll()
	}
}

func (r *seededRun) pauseRemark(p seededPartition) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.paused, p) {
		return " while paused"
	}
	return ""
}

// consume calls Consume in the background, and returns a function that waits
// for it. If loop is set, it repeats the call until the handler's last session.
func (r *seededRun) consume(ctx context.Context, h *seededHandler, loop bool) (wait func()) {
	return r.start("Consume", func() {
		for again := true; again; {
			err := r.group.Consume(ctx, h.topics, h)
			r.note("calls", "Consume returns %s", describeSeededError(err))
			again = loop && !h.last.Load() && ctx.Err() == nil && (err == nil || errors.Is(err, errSeededCleanup))
		}
	})
}

// close closes the group. Close discards queued errors and returns the last of
// them, so nothing reads Errors() meanwhile.
func (r *seededRun) close() {
	r.errors = nil
	var err error
	wait := r.start("Close", func() { err = r.group.Close() })
	wait()
	r.mu.Lock()
	repeated := err != nil && r.reported(err)
	r.mu.Unlock()
	// Sarama forwards some errors to Errors() in the background.
	if repeated || r.dependsOnTiming(err) || r.mayStillLeave(err) {
		err = nil
	}
	if r.unread && r.dependsOnTiming(&sarama.ConsumerError{Err: sarama.ErrUnknownMemberId}) { // it may hide another
		err = nil
	}
	wrapper, wrapped := errors.AsType[*sarama.ConsumerError](err)
	if wrapped { // claims end in any order
		err = &sarama.ConsumerError{Topic: "any", Err: wrapper.Err}
	}
	r.note("result of Close", "%s", describeSeededError(err))
}

// dependsOnTiming reports whether Sarama has an error only in some runs of the
// script. Requests share connections, two goroutines may open one at once, and
// an automatic commit may be in flight when the member is removed.
func (r *seededRun) dependsOnTiming(err error) bool {
	breaks := func(r seededRound) bool { return r.event == seededBreak || r.end == seededCloseClient }
	evicts := func(r seededRound) bool { return r.end == seededEviction }
	if isSeededNetworkError(err) {
		return r.options == nil || slices.ContainsFunc(r.rounds, breaks)
	}
	_, wrapped := errors.AsType[*sarama.ConsumerError](err)
	removed := errors.Is(err, sarama.ErrUnknownMemberId) || errors.Is(err, sarama.ErrIllegalGeneration)
	return wrapped && removed && slices.ContainsFunc(r.rounds, evicts) || r.mayReportDeniedLookup(err)
}

func isSeededNetworkError(err error) bool {
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, sarama.ErrNotConnected)
}

// noteGroup notes the group's commits, and whether the member has left.
func (r *seededRun) noteGroup() {
	for _, p := range r.partitions {
		offset, metadata := r.cluster.committed(p)
		r.note("commit of "+p.name(), "%d %q", offset, metadata)
	}
	if r.mayDifferInLeaving() {
		return
	}
	var leaves int
	r.update(func() { leaves = r.requests[kmsg.LeaveGroup] })
	r.note("membership", "has sent LeaveGroup: %t", leaves > 0)
}

func (r *seededRun) numberMember(id string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.members, id) {
		r.members = append(r.members, id)
	}
	return slices.Index(r.members, id) + 1
}

func (r *seededRun) note(subject, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	subject = fmt.Sprintf("round %d, %s", r.round, subject)
	r.notes[subject] = append(r.notes[subject], fmt.Sprintf(format, args...))
}

// seededErrors is the subject of the set of errors from Errors(). They belong
// to no round, because they may arrive after Consume has returned.
const seededErrors = "the set of Errors()"

// reported reports whether Errors() has had such an error. The caller holds mu.
func (r *seededRun) reported(err error) bool {
	return slices.Contains(r.notes[seededErrors], describeSeededError(err))
}

func (r *seededRun) noteError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = r.broken || isSeededNetworkError(err)
	if !r.reported(err) && !r.dependsOnTiming(err) {
		set := slices.Concat(r.notes[seededErrors], []string{describeSeededError(err)})
		slices.Sort(set)
		r.notes[seededErrors] = set
	}
}

// awaitFault waits until a request was refused, and until Errors() has that
// refusal if Sarama reports it.
func (r *seededRun) awaitFault(f seededFault) {
	r.await("the fault", func() bool { return r.injected })
	if r.has("errors") && f.code != sarama.ErrOffsetsLoadInProgress {
		r.await("the fault on Errors()", func() bool {
			return r.reported(f.code) || r.reported(&sarama.ConsumerError{Err: f.code})
		})
	}
}

// update changes the state that mu guards, and wakes await.
func (r *seededRun) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	r.wake()
}

func (r *seededRun) wake() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// start makes a call in the background. The result waits until it has returned.
func (r *seededRun) start(name string, call func()) (wait func()) {
	returned := false
	go func() {
		call()
		r.update(func() { returned = true })
	}()
	return func() { r.await(name+" to return", func() bool { return returned }) }
}

// await reads Errors() until it is empty and a condition holds. It evaluates
// the condition with mu held. Only the goroutine of play calls it.
func (r *seededRun) await(what string, condition func() bool) {
	timeout := time.After(2 * embeddedtest.Patience)
	for {
		r.mu.Lock()
		met := condition()
		r.mu.Unlock()
		if met && len(r.errors) == 0 {
			return
		}
		select {
		case <-r.changed:
		case err, open := <-r.errors:
			if open {
				r.noteError(err)
			} else {
				r.errors = nil
			}
		case <-timeout:
			panic(seededTimeout(what))
		}
	}
}
