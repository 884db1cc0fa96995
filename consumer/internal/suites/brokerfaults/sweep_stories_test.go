package brokerfaults_test

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/assignkit/assignkit/consumer"
)

// A sweepStory is a short script. To add one, append it to sweepStories. Each
// request in its scenes costs six runs for each protocol, mode and size.
//
// The run adds the checks, and the writes after a fault. The story only checks
// that its moves happen, with wantShare. It must leave a member running for
// each topic. The member that starts first leads.
type sweepStory struct {
	name string
	play func(*sweepRun)

	classicOnly bool
	without     []sweepMode   // the modes that do not support the story
	faults      []string      // the names of the faults to inject; the default is all
	handOver    bool          // sets the drop-in's option
	pace        sweepPace     // the default is usualPace
	restart     time.Duration // how long a dead process stays away; the default is restartDelay

	workers      bool // also play it with Workers, as partitions move with records in flight
	reuse        bool // also play it with ReuseMessages
	topicsChange bool // also play it in a large group, and let records wait for a refresh
}

func (s *sweepStory) isPlayed(protocol consumer.GroupProtocol, mode sweepMode) bool {
	if s.classicOnly && protocol != consumer.GroupProtocolClassic {
		return false
	}
	if mode == modeWorkers {
		return s.workers
	}
	if mode.reuses() {
		return s.reuse
	}
	return !slices.Contains(s.without, mode)
}

// patternless lists the modes that cannot subscribe to a pattern.
var patternless = []sweepMode{modeDropIn}

var sweepStories = []sweepStory{
	{name: "new-group", play: playNewGroup},
	{name: "new-group-slow-restart", play: playNewGroup, restart: time.Hour, faults: []string{"dies"}},
	{name: "new-static-group", play: playNewStaticGroup, faults: []string{"dies"}},
	{name: "warm-up", play: playWarmUp, handOver: true, workers: true},
	{name: "stop", play: playStop, workers: true, reuse: true},
	{name: "busy-join", play: playBusyJoin, workers: true, reuse: true},
	{name: "deploy", play: playDeploy},
	{
		name: "failed-trial", play: playFailedTrial, classicOnly: true, without: []sweepMode{modeDropIn},
		workers: true, reuse: true,
	},
	{
		name: "backlog", play: playBacklog, reuse: true,
		without: []sweepMode{modeAuto, modeManual, modeTransact, modeDropIn},
	},
	{name: "new-topic", play: playNewTopic, without: patternless, topicsChange: true},
	{
		name: "topic-and-newcomers", play: playTopicAndNewcomers, without: patternless, topicsChange: true,
		restart: time.Hour, faults: []string{"dies"},
	},
	{name: "added-partitions", play: playAddedPartitions, topicsChange: true},
	{name: "static-restart", play: playStaticRestart, workers: true},
	{name: "eager-static-restart", play: playEagerStaticRestart, classicOnly: true, without: []sweepMode{modeDropIn}},
	{name: "topic-while-down", play: playTopicWhileDown, without: patternless, topicsChange: true},
	{name: "policy-edit", play: playPolicyEdit, classicOnly: true},
	{
		name: "bad-edit", play: playBadEdit, classicOnly: true,
		faults: []string{"6s-late", "40s-late", "lost", "refused", "reset"},
	},
	{name: "rollback", play: playRollback, classicOnly: true, handOver: true},
	{name: "quiet-hours", play: playQuietHours, pace: slowPace},
	{name: "idle-from-the-start", play: playIdleFromTheStart, pace: slowPace},
	{name: "refused-partition", play: playRefusedPartition},
	{name: "seek", play: playSeek, without: []sweepMode{modeAuto, modeManual, modeDropIn}},
	{name: "seek-in-a-stop", play: playSeekInAStop, without: []sweepMode{modeAuto, modeManual, modeDropIn}},
	{name: "pause-and-list", play: playPauseAndList, without: []sweepMode{modeDropIn}, workers: true},
}

// settled is long enough for a rebalance with its hand-over.
const settled = 10 * time.Second

// startPair starts two members of a group that has read orders before.
func (r *sweepRun) startPair(a sweepApp) {
	r.readTopic(orders, 4)
	r.start("a", a)
	r.start("b", a)
	time.Sleep(settled)
}

func playNewGroup(r *sweepRun) { r.startNewGroup(sweepApp{echoTo: orders}) }

func playNewStaticGroup(r *sweepRun) { r.startNewGroup(sweepApp{echoTo: orders, static: true}) }

// The handlers of a new group write to the topic that they read.
func (r *sweepRun) startNewGroup(a sweepApp) {
	r.oldTopic(orders, 4)
	r.scene("start")
	r.start("a", a)
	r.start("b", a)
	time.Sleep(settled)
	r.scene("")
	r.write()
}

func playWarmUp(r *sweepRun) {
	a := sweepApp{warmUp: 2 * time.Second}
	r.readTopic(orders, 4)
	r.start("a", a)
	time.Sleep(settled)
	r.scene("join")
	r.start("b", a)
	time.Sleep(4 * time.Second)
	r.write()
	time.Sleep(settled)
	r.scene("")
	r.write()
	r.wantShare("b", 2)
}

// A member stops with records that it has not committed yet.
func playStop(r *sweepRun) {
	r.startPair(sweepApp{})
	r.scene("stop")
	r.write()
	time.Sleep(20 * time.Millisecond)
	r.stop("a")
	time.Sleep(settled)
	r.scene("")
	r.write()
	r.wantShare("b", 4)
}

// A member joins while the handlers of another are at work.
func playBusyJoin(r *sweepRun) {
	a := sweepApp{work: 6 * time.Second}
	r.readTopic(orders, 4)
	r.start("a", a)
	time.Sleep(settled)
	r.scene("join")
	r.write()
	r.start("b", a)
	time.Sleep(a.work + settled)
	r.wantShare("b", 2)
}

// Records keep arriving during a join, so fetches need buffers while handlers
// still read theirs.
func playBacklog(r *sweepRun) {
	a := sweepApp{work: 700 * time.Millisecond}
	r.readTopic(orders, 4)
	r.start("a", a)
	time.Sleep(settled)
	r.scene("join")
	r.start("b", a)
	for range 16 {
		r.write()
		time.Sleep(500 * time.Millisecond)
	}
	time.Sleep(settled)
	r.wantShare("b", 2)
}

// The new version also reads an old topic, and its handler writes there.
func playDeploy(r *sweepRun) {
	r.readTopic(orders, 4)
	r.oldTopic("refunds", 4)
	r.start("a", sweepApp{})
	time.Sleep(settled)
	r.scene("deploy")
	r.start("b", sweepApp{topics: []string{orders, "refunds"}, echoTo: "refunds"})
	time.Sleep(settled)
	r.stop("a")
	time.Sleep(settled)
	r.scene("")
	r.write()
	r.wantShare("b", 8)
}

// The new revision fails every record, and hands its partitions back.
func playFailedTrial(r *sweepRun) {
	r.readTopic(orders, 4)
	r.start("a", sweepApp{revision: "1"})
	time.Sleep(2 * settled)
	r.start("b", sweepApp{revision: "2", fails: true})
	time.Sleep(settled / 2)
	r.write()
	time.Sleep(settled)
	r.wantShare("b", 2)
	r.scene("hand-back")
	time.Sleep(settled)
	r.scene("")
	r.write()
	time.Sleep(settled)
	r.wantShare("a", 4)
	r.stop("b")
}

func playNewTopic(r *sweepRun) {
	r.startPair(sweepApp{pattern: "orders.*"})
	r.scene("create")
	r.newTopic("orders-eu", 2)
	r.write()
	time.Sleep(r.pace.refresh + settled)
}

// Of two newcomers, at most one gets a partition of a new topic.
func playTopicAndNewcomers(r *sweepRun) {
	a := sweepApp{pattern: "orders.*"}
	r.readTopic(orders, 1)
	r.start("a", a)
	time.Sleep(settled + time.Second)
	r.scene("create")
	r.newTopic("orders-eu", 1)
	r.write()
	r.start("b", a)
	r.start("c", a)
	time.Sleep(settled)
}

func playAddedPartitions(r *sweepRun) {
	r.startPair(sweepApp{})
	r.scene("add")
	r.growTopic(orders, 4, 6)
	r.write()
	time.Sleep(r.pace.refresh + settled)
}

func playStaticRestart(r *sweepRun) { r.restartLeader(sweepApp{static: true}) }

// The leader keeps the group's assignment. The drop-in is eager in static-restart.
func playEagerStaticRestart(r *sweepRun) { r.restartLeader(sweepApp{static: true, eager: true}) }

func (r *sweepRun) restartLeader(a sweepApp) {
	r.startPair(a)
	r.scene("restart")
	r.write()
	time.Sleep(20 * time.Millisecond)
	r.stop("a")
	r.downtime(restartDelay)
	r.start("a", a)
	time.Sleep(settled)
	r.scene("")
	r.write()
}

// Only the follower sees the topic appear.
func playTopicWhileDown(r *sweepRun) {
	a := sweepApp{static: true, pattern: "orders.*"}
	r.startPair(a)
	r.stop("a")
	r.scene("restart")
	r.newTopic("orders-eu", 2)
	r.write()
	r.downtime(r.pace.refresh + restartDelay)
	r.start("a", a)
	time.Sleep(settled)
}

// startRuled starts two members with a rules file, and returns the function that
// edits the file.
func (r *sweepRun) startRuled(a sweepApp) (edit func(rules string)) {
	a.rules = filepath.Join(r.t.TempDir(), "policy.yaml")
	edit = func(rules string) {
		r.note("the rules are %q", rules)
		r.must(os.WriteFile(a.rules, []byte("name: p\n"+rules), 0o600))
	}
	edit("")
	r.startPair(a)
	return edit
}

const unevenRules = "capacity: 'member.labels.role == \"a\" ? 3 : 1'"

// The rules would leave half of the partitions unread, and the leader stops. They
// are still in the file at the end. A process that replaces a dead one would start
// with them, so the story has no deaths.
func playBadEdit(r *sweepRun) {
	edit := r.startRuled(sweepApp{})
	r.scene("edit")
	edit("eligible: partition.number < 2 || member.labels.role == 'typo'")
	time.Sleep(settled)
	r.stop("a")
	time.Sleep(settled)
	r.scene("")
	r.write()
}

// An edit is taken back while its move waits for OnPrepare.
func playRollback(r *sweepRun) {
	edit := r.startRuled(sweepApp{warmUp: 15 * time.Second})
	time.Sleep(settled)
	before := r.owners()
	r.scene("edit")
	edit(unevenRules)
	time.Sleep(settled)
	edit("")
	r.write()
	time.Sleep(3 * settled)
	r.scene("")
	r.wantOwners(before)
}

func playPolicyEdit(r *sweepRun) {
	edit := r.startRuled(sweepApp{})
	r.scene("edit")
	edit(unevenRules)
	time.Sleep(6 * time.Second)
	r.write()
	time.Sleep(settled)
	r.scene("")
	r.write()
	r.wantShare("a", 3)
}

// quietTime is longer than the interval at which offsets are renewed.
const quietTime = 80 * time.Minute

func playQuietHours(r *sweepRun) {
	r.readTopic(orders, 2)
	r.start("a", sweepApp{})
	r.write()
	time.Sleep(settled)
	r.scene("quiet")
	r.quiet(quietTime)
}

// The member only inherits offsets, so it has not made its first commit.
func playIdleFromTheStart(r *sweepRun) {
	r.readTopic(orders, 2)
	r.scene("idle")
	r.start("a", sweepApp{})
	r.quiet(quietTime)
}

// The coordinator refuses one partition's commits until the member has left.
// The member can then store that partition's start, but not its progress.
func playRefusedPartition(r *sweepRun) {
	r.oldTopic(orders, 2)
	r.RefuseMemberCommits(at(1), kerr.UnknownServerError.Code)
	r.start("a", sweepApp{})
	time.Sleep(settled)
	r.write()
	time.Sleep(2 * time.Second)
	r.scene("stop")
	r.stop("a")
	r.scene("")
	r.RefuseMemberCommits(at(1), 0)
	r.start("b", sweepApp{})
}

// A transactional handler finds two writes in each batch, and seeks to the second.
func playSeek(r *sweepRun) {
	r.readTopic(orders, 2)
	r.write()
	time.Sleep(time.Second)
	r.write()
	r.scene("seek")
	r.start("a", sweepApp{seeks: true})
	time.Sleep(settled)
	r.scene("")
	r.write()
}

// The same handler seeks while its member stops.
func playSeekInAStop(r *sweepRun) {
	r.readTopic(orders, 2)
	r.write()
	time.Sleep(time.Second)
	r.write()
	r.start("a", sweepApp{seeks: true, beforeSeek: 5 * time.Second})
	time.Sleep(4 * time.Second)
	r.scene("stop")
	r.stop("a")
	r.scene("")
	r.start("b", sweepApp{})
}

func playPauseAndList(r *sweepRun) {
	r.readTopic(orders, 2)
	r.write()
	r.scene("start")
	r.start("a", sweepApp{pausesAndLists: true})
	time.Sleep(settled)
	r.scene("")
	r.write()
}
