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

// A story is one fault in a group of two members.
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
	manual    bool // commits in Cleanup, without AutoCommit
	attached  bool // Attach and Wrap replace the constructor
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
}

// A moment is a part of a session's life, in which the fault applies.
type moment struct {
	name    string
	trigger trigger
	opens   opening
	after   []kmsg.Key // the requests that pass between the opening and the fault
	// requests are those that the wrapper adds or waits for.
	requests []kmsg.Key
}

// A trigger ends the member's session.
type trigger int

const (
	nothing trigger = iota
	rebalance
	cancellation
	handlerFailure
	restart
)

// An opening is where a moment begins. One in Consume lasts until the next
// claim, and the others until the next join.
type opening int

const (
	atOnce opening = iota
	inCleanup
	inConsume
)

var (
	ending  = []kmsg.Key{kmsg.Heartbeat, kmsg.OffsetFetch, kmsg.OffsetCommit}
	joining = []kmsg.Key{kmsg.Metadata, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.OffsetFetch}

	moments = []moment{
		{name: "running", requests: []kmsg.Key{kmsg.Heartbeat}},
		{
			name: "rebalance", trigger: rebalance, opens: inCleanup,
			requests: []kmsg.Key{kmsg.Heartbeat, kmsg.OffsetCommit},
		},
		{name: "cancellation", trigger: cancellation, opens: inCleanup, requests: ending},
		{name: "handler failure", trigger: handlerFailure, opens: inCleanup, requests: ending},
		{name: "shutdown", trigger: restart, opens: inCleanup, requests: ending},
		{name: "first join", trigger: restart, opens: inConsume, requests: joining},
		{
			name: "after the first join", trigger: restart, opens: inConsume,
			after:    []kmsg.Key{kmsg.SyncGroup},
			requests: joining,
		},
		{name: "join", trigger: rebalance, opens: inConsume, requests: joining},
		{name: "lone join", trigger: handlerFailure, opens: inConsume, requests: joining},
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
)

func allStories() (stories []story) {
	for _, options := range optionSets {
		for _, moment := range moments {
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
	skips         cost = "skips"
	repeats       cost = "repeats"
)

// An exception is a kind of story in which the wrapper may do worse.
type exception struct {
	when    string
	costs   []cost
	why     string
	applies func(story) bool
}

// item returns the exception as the package comment lists it.
func (e exception) item() string {
	costs := strings.ReplaceAll(strings.Trim(fmt.Sprint(e.costs), "[]"), " ", " and ")
	return fmt.Sprintf("- %s That costs %s. %s", e.when, costs, e.why)
}

var exceptions = []exception{
	{
		when:  "A request of the wrapper hangs for the session timeout.",
		costs: []cost{rebalances, repeats},
		why:   "Sarama's heartbeats and commits wait behind it, on the same connection.",
		applies: func(s story) bool {
			return s.fault == hangs && (s.confirms() || s.fetchesCommitted() || s.asksForAssignors())
		},
	},
	{
		when:    "A broker denies the wrapper's OffsetFetch, or the lookup of a start fails.",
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
		when:    "A static leader with Assignors restarts.",
		costs:   []cost{rebalances},
		why:     "Kafka does not tell it that it leads, so it joins again to watch the policy.",
		applies: func(s story) bool { return s.joinsTwice() && s.leads },
	},
	{
		when:  "The second join of a static member with Assignors fails.",
		costs: []cost{consumeErrors, rebalances},
		why:   "Sarama joins only once.",
		applies: func(s story) bool {
			return s.joinsTwice() && len(s.moment.after) > 0 && s.request != kmsg.OffsetFetch
		},
	},
}

// These report whether the fault can hit a request that only the wrapper sends.
func (s story) confirms() bool {
	return s.options.callbacks && s.moment.opens == inCleanup && s.request != kmsg.OffsetCommit
}

func (s story) asksForAssignors() bool {
	beforeJoin := !s.leads && s.moment.opens == inCleanup && s.request == kmsg.Heartbeat
	return s.options.assignors && (beforeJoin || s.request == kmsg.DescribeGroups)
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

func TestPackageCommentListsTheExceptions(t *testing.T) {
	source, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	unwrapped := strings.Join(strings.Fields(strings.ReplaceAll(string(source), "//", "")), " ")

	var items []string
	for _, e := range exceptions {
		items = append(items, e.item())
	}

	if !strings.HasSuffix(unwrapped, ": "+strings.Join(items, " ")+" package saramawrap") {
		t.Errorf("doc.go ends in other exceptions, want:\n%s", strings.Join(items, "\n"))
	}
}
