package saramawrap_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A story is one fault in a small group.
type story struct {
	options optionSet
	leads   bool // whether the member that has the fault is the leader
	moment  moment
	request kmsg.Key
	fault   fault
}

func (s story) String() string {
	role := map[bool]string{true: "leader", false: "follower"}[s.leads]
	return strings.Join([]string{s.options.name, role, s.moment.name, s.request.Name(), s.fault.name}, "/")
}

// An optionSet says which features the wrapped members use. Plain members share
// its settings of Sarama.
type optionSet struct {
	name      string
	assignors bool
	bridge    bool
	callbacks bool
	starts    startKind
	static    bool
	manual    bool // commits in Cleanup and after a revoked claim, without AutoCommit
	attached  bool // Attach and Wrap replace the constructor

	cooperative bool // the configured strategy is cooperative-sticky
}

// A startKind says how a member resumes from the state that OnRevoke has saved.
type startKind int

const (
	noStarts startKind = iota
	byOffset
	byTime
)

var optionSets = []optionSet{
	{name: "assignors", assignors: true},
	{name: "callbacks", callbacks: true},
	{name: "manual commits", callbacks: true, manual: true},
	{name: "starts by offset", callbacks: true, starts: byOffset},
	{name: "starts by time", callbacks: true, starts: byTime},
	{name: "all", assignors: true, bridge: true, callbacks: true, starts: byOffset, static: true},
	{name: "attached assignors", attached: true, assignors: true},
	{name: "attached callbacks", attached: true, callbacks: true, starts: byTime},
	{
		name: "attached all", attached: true,
		assignors: true, bridge: true, callbacks: true, starts: byOffset, static: true,
	},
	{name: "cooperative callbacks", cooperative: true, callbacks: true},
	{name: "cooperative manual commits", cooperative: true, callbacks: true, manual: true},
	{name: "cooperative all", cooperative: true, assignors: true, callbacks: true, starts: byOffset},
	{name: "cooperative static", cooperative: true, assignors: true, callbacks: true, starts: byTime, static: true},
}

// A moment is a part of a session's life, in which the fault applies.
type moment struct {
	name    string
	trigger trigger
	opens   opening
	after   []kmsg.Key // the requests that pass between the opening and the fault
	// requests are those that the wrapper adds or waits for.
	requests []kmsg.Key
	twist    twist
}

// A trigger ends the member's session, or rebalances its group.
type trigger int

const (
	nothing   trigger = iota
	rebalance         // a visitor joins for another topic, so no partition moves
	cancellation
	handlerFailure
	restart
	arrival   // a visitor joins, and takes one of the member's two partitions
	departure // a visitor leaves, and the member gets a second partition
	// rejoining calls Rejoin. Plain Sarama has no such call, so the control
	// cancels Consume, which is how its users start a rebalance.
	rejoining
)

// A twist changes a play, so that the wrapper surely sends a moment's request.
type twist int

const (
	noTwist      twist = iota
	slowSave           // the member's OnRevoke lasts until the fault has hit
	slowPeer           // the peer keeps a revoked claim until the fault has hit
	staleCommit        // the visitor commits nothing, so a start differs from the commit
	refusedSync        // the member's SyncGroup is refused, and it joins again
	deniedSync         // the member's SyncGroup is denied, and its session ends
	onlyTheGuest       // the fault spares the member's own requests
)

// An opening is where a moment begins. One in Consume or in a rebalance lasts
// until the next claim, or else until the group has settled. The others last
// until the next join.
type opening int

const (
	atOnce opening = iota
	inCleanup
	inConsume
	inRebalance     // with the trigger, in a session that goes on
	afterRevocation // when the handler returns from a revoked claim
	afterFailedSync
)

var (
	ending  = []kmsg.Key{kmsg.Heartbeat, kmsg.OffsetFetch, kmsg.OffsetCommit}
	joining = []kmsg.Key{kmsg.Metadata, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.OffsetFetch}

	commonMoments = []moment{
		{name: "running", requests: []kmsg.Key{kmsg.Heartbeat}},
		{name: "cancellation", trigger: cancellation, opens: inCleanup, requests: ending},
		{name: "handler failure", trigger: handlerFailure, opens: inCleanup, requests: ending},
		{name: "shutdown", trigger: restart, opens: inCleanup, requests: ending},
		{name: "first join", trigger: restart, opens: inConsume, requests: joining},
		{
			name: "after the first join", trigger: restart, opens: inConsume,
			after:    []kmsg.Key{kmsg.SyncGroup},
			requests: joining,
		},
		{name: "lone join", trigger: handlerFailure, opens: inConsume, requests: joining},
	}

	eagerMoments = []moment{
		{
			name: "rebalance", trigger: rebalance, opens: inCleanup,
			requests: []kmsg.Key{kmsg.Heartbeat, kmsg.OffsetCommit},
		},
		{name: "join", trigger: rebalance, opens: inConsume, requests: joining},
		{
			name: "before a lone join", trigger: handlerFailure, opens: inConsume,
			requests: []kmsg.Key{kmsg.DescribeGroups},
		},
		{
			name: "planning", trigger: rebalance, opens: inConsume,
			after:    []kmsg.Key{kmsg.JoinGroup, kmsg.Metadata},
			requests: []kmsg.Key{kmsg.FindCoordinator, kmsg.DescribeGroups, kmsg.Metadata},
		},
		{
			name: "assigning", trigger: rebalance, opens: inConsume,
			after:    []kmsg.Key{kmsg.SyncGroup, kmsg.OffsetFetch},
			requests: []kmsg.Key{kmsg.OffsetFetch, kmsg.ListOffsets},
		},
	}

	cooperativeMoments = []moment{
		{name: "join", trigger: rebalance, opens: inRebalance, requests: []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup}},
		{
			name: "planning", trigger: rebalance, opens: inRebalance,
			after:    []kmsg.Key{kmsg.JoinGroup, kmsg.Metadata},
			requests: []kmsg.Key{kmsg.DescribeGroups},
		},
		{
			name: "assigning", trigger: departure, opens: inRebalance,
			after:    []kmsg.Key{kmsg.SyncGroup, kmsg.OffsetFetch},
			requests: []kmsg.Key{kmsg.OffsetFetch, kmsg.ListOffsets},
		},
		{
			name: "committing a start", trigger: departure, opens: inRebalance, twist: staleCommit,
			requests: []kmsg.Key{kmsg.OffsetCommit},
		},
		{name: "revoking", trigger: arrival, opens: afterRevocation, requests: ending},
		{
			name: "confirming a revocation", trigger: arrival, opens: afterRevocation,
			after:    []kmsg.Key{kmsg.OffsetFetch},
			requests: []kmsg.Key{kmsg.Heartbeat},
		},
		{
			name: "saving", trigger: arrival, opens: afterRevocation, twist: slowSave,
			after:    []kmsg.Key{kmsg.OffsetFetch, kmsg.Heartbeat},
			requests: []kmsg.Key{kmsg.Heartbeat},
		},
		{
			name: "awaiting the second round", trigger: restart, opens: inConsume, twist: slowPeer,
			after:    []kmsg.Key{kmsg.SyncGroup},
			requests: []kmsg.Key{kmsg.DescribeGroups, kmsg.Heartbeat},
		},
		{
			name: "after a refused SyncGroup", trigger: rebalance, opens: afterFailedSync, twist: refusedSync,
			requests: []kmsg.Key{kmsg.Heartbeat},
		},
		{
			name: "after a denied SyncGroup", trigger: rebalance, opens: afterFailedSync, twist: deniedSync,
			requests: []kmsg.Key{kmsg.Heartbeat},
		},
		{
			name: "Rejoin", trigger: rejoining, opens: inRebalance,
			requests: []kmsg.Key{kmsg.JoinGroup, kmsg.Heartbeat, kmsg.LeaveGroup},
		},
		{
			name: "the guest's second join", trigger: rejoining, opens: inRebalance, twist: onlyTheGuest,
			after:    []kmsg.Key{kmsg.JoinGroup},
			requests: []kmsg.Key{kmsg.JoinGroup},
		},
	}
)

// moments returns those that can occur under the options.
func (o optionSet) moments() []moment {
	if !o.cooperative {
		return slices.Concat(commonMoments, eagerMoments)
	}
	return slices.DeleteFunc(slices.Concat(commonMoments, cooperativeMoments), func(m moment) bool {
		return m.trigger == rejoining && !o.assignors || // Rejoin needs them
			m.twist == staleCommit && o.starts == noStarts ||
			m.twist == slowPeer && o.static // its restart moves no partition
	})
}

func allStories() (stories []story) {
	for _, options := range optionSets {
		for _, moment := range options.moments() {
			for _, request := range moment.requests {
				for _, fault := range faults {
					follower := story{options: options, moment: moment, request: request, fault: fault}
					leader := follower
					leader.leads = true
					stories = append(stories, leader)
					if moment.name != "planning" { // only a leader plans
						stories = append(stories, follower)
					}
				}
			}
		}
	}
	return stories
}

// A cost is something that the wrapper must not have more of than Sarama.
type cost string

const (
	consumeErrors cost = "errors"
	rebalances    cost = "rebalances"
	skips         cost = "skipped records"
	repeats       cost = "repeated records"
)

// An exception is a kind of story in which the wrapper may do worse.
type exception struct {
	when    string
	costs   []cost
	why     string
	applies func(story) bool
}

// row returns the exception as the wrapper's reference lists it.
func (e exception) row() string {
	var costs []string
	for _, c := range e.costs {
		costs = append(costs, string(c))
	}
	return fmt.Sprintf("| %s | %s | %s |\n", e.when, strings.Join(costs, " and "), e.why)
}

var exceptions = []exception{
	{
		when:    "A request of the wrapper hangs for the session timeout.",
		costs:   []cost{rebalances, repeats},
		why:     "Sarama's heartbeats and commits wait behind the request, on the same connection.",
		applies: story.blocksHeartbeats,
	},
	{
		when:    "Such a request hangs in a cooperative rebalance.",
		costs:   []cost{consumeErrors},
		why:     "The coordinator removes the member, so Sarama's next join fails.",
		applies: func(s story) bool { return s.blocksHeartbeats() && s.rebalancesCooperatively() },
	},
	{
		when:    "A broker denies the wrapper's OffsetFetch, or the lookup of a start offset fails.",
		costs:   []cost{consumeErrors, rebalances},
		why:     "Reading from another offset could skip records.",
		applies: func(s story) bool { return s.fault == denied && (s.fetchesCommitted() || s.looksUpStart()) },
	},
	{
		when:  "The coordinator denies the last heartbeat, or is unavailable at a shutdown.",
		costs: []cost{repeats},
		why:   "Another member may own the state, so OnLost runs. The next owner starts from the last save.",
		applies: func(s story) bool {
			stops := s.moment.trigger == cancellation || s.moment.trigger == restart
			fails := s.fault == denied && s.request == kmsg.Heartbeat || s.fault == outage && stops
			return s.options.starts != noStarts && s.confirms() && fails
		},
	},
	{
		when:  "A failed SyncGroup ends the cooperative session of a static member.",
		costs: []cost{repeats},
		why:   "Sarama does not reveal which generation the member has joined, so OnLost runs.",
		applies: func(s story) bool {
			fails := s.moment.twist == deniedSync || s.request == kmsg.SyncGroup && s.fault != refused
			return s.options.static && s.rebalancesCooperatively() && fails
		},
	},
	{
		when:    "The LeaveGroup of a guest fails.",
		costs:   []cost{rebalances},
		why:     "The guest stays a member until its session timeout, and the group then rebalances again.",
		applies: func(s story) bool { return s.request == kmsg.LeaveGroup && (s.fault == denied || s.fault == outage) },
	},
	{
		when:    "A static leader with Assignors restarts.",
		costs:   []cost{rebalances},
		why:     "Kafka does not tell the member that it leads, so it joins again in order to watch the policy.",
		applies: func(s story) bool { return s.joinsTwice() && s.leads },
	},
	{
		when:  "The second join of a static member with Assignors fails.",
		costs: []cost{consumeErrors, rebalances},
		why:   "Plain Sarama joins only once.",
		applies: func(s story) bool {
			return s.joinsTwice() && len(s.moment.after) > 0 && s.request != kmsg.OffsetFetch
		},
	},
}

// rebalancesCooperatively reports whether the subject's session would outlast
// the trigger's rebalance.
func (s story) rebalancesCooperatively() bool {
	triggers := []trigger{rebalance, arrival, departure, rejoining}
	return s.options.cooperative && slices.Contains(triggers, s.moment.trigger)
}

// blocksHeartbeats reports whether a request of the wrapper hangs while no
// heartbeat can pass it.
func (s story) blocksHeartbeats() bool {
	own := s.confirms() || s.fetchesCommitted() || s.asksForAssignors() || s.followsRounds()
	return s.fault == hangs && (own || s.moment.twist == staleCommit)
}

// These report whether the fault can hit a request that only the wrapper sends.
func (s story) confirms() bool {
	releases := s.moment.opens == inCleanup || s.moment.opens == afterRevocation || s.moment.twist == deniedSync
	return s.options.callbacks && releases && s.request != kmsg.OffsetCommit
}

func (s story) asksForAssignors() bool {
	beforeJoin := !s.leads && s.moment.opens == inCleanup && s.request == kmsg.Heartbeat
	return s.options.assignors && (beforeJoin || s.request == kmsg.DescribeGroups && s.moment.twist != slowPeer)
}

func (s story) followsRounds() bool {
	polls := s.moment.trigger == rejoining || s.moment.twist == slowPeer || s.moment.twist == refusedSync

	// Consume refreshes the metadata when a newcomer joins the second round.
	refreshes := s.options.cooperative && !s.options.static && s.moment.name == "after the first join"
	return polls && s.request == kmsg.Heartbeat || refreshes && s.request == kmsg.Metadata ||
		s.request == kmsg.LeaveGroup
}

func (s story) fetchesCommitted() bool {
	return s.options.callbacks && s.moment.name == "assigning" && s.request == kmsg.OffsetFetch
}

func (s story) looksUpStart() bool {
	// An attachment has metadata of its own.
	findsLeader := s.options.attached && s.moment.name == "after the first join" && s.request == kmsg.Metadata
	return s.options.starts == byTime && (s.request == kmsg.ListOffsets || findsLeader)
}

func (s story) joinsTwice() bool {
	return s.options.static && s.options.assignors && s.moment.trigger == restart
}

// Each story runs with plain Sarama, and with the wrapper.
func TestNeverWorseThanSarama(t *testing.T) {
	t.Parallel()
	stories := allStories()
	if !tune.IsLong() {
		random := rand.New(rand.NewPCG(1, 0))
		random.Shuffle(len(stories), func(i, j int) { stories[i], stories[j] = stories[j], stories[i] })
		stories = stories[:tune.Cases(256)]
	}

	for _, s := range stories {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			var plain, wrapped map[cost]int
			var plays sync.WaitGroup
			plays.Go(func() { t.Run("Sarama", func(t *testing.T) { plain = perform(t, s, false) }) })
			plays.Go(func() { t.Run("wrapper", func(t *testing.T) { wrapped = perform(t, s, true) }) })
			plays.Wait()
			if t.Failed() {
				return
			}

			for c, got := range wrapped {
				excuses := func(e exception) bool { return e.applies(s) && slices.Contains(e.costs, c) }
				if got > plain[c] && !slices.ContainsFunc(exceptions, excuses) {
					t.Errorf("got %d %s, want at most Sarama's %d", got, c, plain[c])
				}
			}
		})
	}
}

func TestReferenceListsTheExceptions(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/wrapper.md")
	if err != nil {
		t.Fatal(err)
	}

	var rows strings.Builder
	for _, e := range exceptions {
		rows.WriteString(e.row())
	}

	if !strings.HasSuffix(string(page), "|---|\n"+rows.String()) {
		t.Errorf("docs/reference/wrapper.md ends in other exceptions, want:\n%s", &rows)
	}
}
