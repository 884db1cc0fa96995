package saramagroup_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A seededScript is everything that a seed draws. It leaves out combinations
// whose outcome in Sarama depends on timing.
type seededScript struct {
	seed       uint64
	settings   []string // keys of seededSettings
	shared     bool     // the group is made from the program's client
	unread     bool     // the program does not read Errors()
	brokers    int
	latency    time.Duration
	partitions []seededPartition // 1 to 3 of topic a, then the only one of b
	rounds     []seededRound
}

// A seededPartition is the state of a partition before the first round.
type seededPartition struct {
	topic        string
	id           int32
	records      int
	transactions bool  // an aborted and a committed one follow the records
	start        int64 // earlier records are deleted
	commit       int64 // -1 for none
}

const seededBeyondEnd = 5000 // an offset that no log reaches

func (p seededPartition) name() string { return fmt.Sprint(p.topic, "/", p.id) }

func (p seededPartition) outOfRange(offset int64) bool {
	return offset == seededBeyondEnd || offset >= 0 && offset < p.start
}

// A seededRound is one call of Consume, or a loop of calls during a visit.
type seededRound struct {
	topics []string
	before int // records written to each partition before the call
	fault  seededFault

	move         string // Setup calls "MarkOffset", "ResetOffset", "both", or resets to "negative"
	loop         string // how ConsumeClaim receives
	asksEnd      bool   // ConsumeClaim first calls HighWaterMarkOffset
	writes       int    // records that ConsumeClaim then writes
	marks        string // "each", "even" offsets, the "first" partition or "none"
	commits      bool   // ConsumeClaim calls Commit when it has caught up
	limit        int    // if set, ConsumeClaim stalls after this many records
	returnsErr   bool   // ConsumeClaim returns the error of the session's context
	cleanupFails bool

	// moment, if not zero, is the request during which the round ends early.
	moment seededMoment

	event string // what happens when all claims have caught up
	end   string // what then ends the round
}

// A seededMoment is the nth request of a kind.
type seededMoment struct {
	key kmsg.Key
	nth int
}

var seededMoments = []seededMoment{
	{kmsg.Metadata, 1}, {kmsg.FindCoordinator, 1}, {kmsg.JoinGroup, 1}, {kmsg.JoinGroup, 2}, {kmsg.SyncGroup, 1},
	{kmsg.OffsetFetch, 1},
}

const (
	seededVisit = "another member joins and leaves"
	seededBreak = "a connection breaks"
	seededPause = "a pause begins, which lasts into the next round"

	seededCancel      = "the context is cancelled"
	seededReturn      = "a claim returns"
	seededFailure     = "a claim fails"
	seededEviction    = "the coordinator removes the member"
	seededHeartbeat   = "heartbeats are refused"
	seededClose       = "the group is closed"
	seededCloseClient = "the shared client is closed"

	// With these, the round ends before its claims have read anything.
	seededSetupFailure = "Setup fails"
	seededRefusal      = "a request is refused"
	seededInvalid      = "a commit is out of range"
)

func (r seededRound) reads() bool {
	return r.end != seededSetupFailure && r.end != seededRefusal && r.end != seededInvalid && r.moment.nth == 0
}

var seededSettings = map[string]func(*sarama.Config){
	"oldest":        func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetOldest },
	"no autocommit": func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false },
	"rare commits":  func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Interval = time.Hour },
	"errors":        func(c *sarama.Config) { c.Consumer.Return.Errors = true },
	"buffer 0":      func(c *sarama.Config) { c.ChannelBufferSize = 0 },
	"buffer 1":      func(c *sarama.Config) { c.ChannelBufferSize = 1 },
	"sticky": func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategySticky()
	},
	"cooperative": func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	},
	"static":         func(c *sarama.Config) { c.Consumer.Group.InstanceId = "static" },
	"no reset":       func(c *sarama.Config) { c.Consumer.Group.ResetInvalidOffsets = false },
	"read committed": func(c *sarama.Config) { c.Consumer.IsolationLevel = sarama.ReadCommitted },
	"interceptor": func(c *sarama.Config) {
		c.Consumer.Interceptors = []sarama.ConsumerInterceptor{seededStamp{}}
	},
	"small fetches": func(c *sarama.Config) { c.Consumer.Fetch.Default = 1000 },
	"lazy metadata": func(c *sarama.Config) { c.Metadata.Full = false },
	"no retries": func(c *sarama.Config) {
		c.Metadata.Retry.Max, c.Consumer.Offsets.Retry.Max = 0, 0
		c.Consumer.Group.Rebalance.Retry.Max = 0
	},
	"endless retries": func(c *sarama.Config) {
		c.Metadata.Retry.Max, c.Consumer.Offsets.Retry.Max = math.MaxInt, math.MaxInt
		c.Consumer.Group.Rebalance.Retry.Max = math.MaxInt
	},
	"no backoff": func(c *sarama.Config) {
		c.Metadata.Retry.Backoff, c.Consumer.Retry.Backoff = 0, 0
		c.Consumer.Group.Rebalance.Retry.Backoff = 0
	},
	"short rebalances": func(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = 100 * time.Millisecond },
	"long timeouts": func(c *sarama.Config) {
		const long = 500 * time.Hour // just within the protocol's 32 bits of milliseconds
		c.Consumer.Group.Rebalance.Timeout, c.Metadata.Timeout = long, long
		c.Net.DialTimeout, c.Net.WriteTimeout = long, long
		c.Net.ReadTimeout, c.Consumer.MaxProcessingTime = long, long
	},
	"version 1.0": func(c *sarama.Config) { c.Version = sarama.V1_0_0_0 },
	"version 2.4": func(c *sarama.Config) { c.Version = sarama.V2_4_0_0 },
	"version max": func(c *sarama.Config) { c.Version = sarama.MaxVersion },
}

// seededStamp is an interceptor that shows how often it has seen a record.
type seededStamp struct{}

func (seededStamp) OnConsume(m *sarama.ConsumerMessage) {
	m.BlockTimestamp = m.BlockTimestamp.Add(time.Second)
}

func (s *seededScript) has(setting string) bool { return slices.Contains(s.settings, setting) }

func (s *seededScript) partitionsOf(topics ...string) []seededPartition {
	other := func(p seededPartition) bool { return !slices.Contains(topics, p.topic) }
	return slices.DeleteFunc(slices.Clone(s.partitions), other)
}

func (s *seededScript) String() string {
	lines := []string{fmt.Sprintf("seed %d: settings %q, shared client %t, Errors() unread %t, %d brokers, latency %v",
		s.seed, s.settings, s.shared, s.unread, s.brokers, s.latency)}
	for _, p := range s.partitions {
		lines = append(lines, fmt.Sprintf("%+v", p))
	}
	for i, r := range s.rounds {
		lines = append(lines, fmt.Sprintf("round %d: %+v; %v", i+1, r, r.fault))
	}
	return strings.Join(lines, "\n")
}

type seededDice struct{ *rand.Rand }

func (d seededDice) oneIn(n int) bool { return d.IntN(n) == 0 }

func seededPick[T any](d seededDice, list ...T) T { return list[d.IntN(len(list))] }

func drawSeededScript(seed uint64) *seededScript {
	d := seededDice{rand.New(rand.NewPCG(seed, 0))}
	s := &seededScript{seed: seed, shared: d.oneIn(3), brokers: seededPick(d, 1, 3)}
	s.latency = seededPick[time.Duration](d, 0, 1, 5, 20) * time.Millisecond
	unchanged := d.oneIn(3)
	if !unchanged {
		s.drawSettings(d)
	}
	s.drawPartitions(d)
	count := 1 + d.IntN(3)
	for i := range count {
		s.rounds = append(s.rounds, s.drawRound(d, i == count-1))
	}
	faulty := func(r seededRound) bool { return r.fault.lasts || r.event == seededBreak || r.end == seededCloseClient }
	s.unread = d.oneIn(3) && !slices.ContainsFunc(s.rounds, faulty)
	return s
}

func (s *seededScript) drawSettings(d seededDice) {
	for _, choices := range [][]string{
		{"oldest", ""},
		{"no autocommit", "rare commits", "", ""},
		{"errors", "errors", "errors", "errors", "buffer 0", "buffer 1", ""}, // a small buffer drops errors
		{"sticky", "cooperative", ""},
		{"static", "", "", ""},
		{"no reset", "", "", ""},
		{"read committed", "", ""},
		{"interceptor", "small fetches", "lazy metadata", ""},
		{"no retries", "endless retries", "no backoff", "short rebalances", "long timeouts", "", "", ""},
		{"version 1.0", "version 2.4", "version max", ""},
	} {
		setting := seededPick(d, choices...)
		tooOld := setting == "version 1.0" && (s.has("static") || s.has("cooperative"))
		if setting != "" && !tooOld {
			s.settings = append(s.settings, setting)
		}
	}
}

func (s *seededScript) drawPartitions(d seededDice) {
	for id := range 1 + d.Int32N(3) {
		s.partitions = append(s.partitions, seededPartition{topic: "a", id: id})
	}
	s.partitions = append(s.partitions, seededPartition{topic: "b"})
	committed := seededPick(d, "all", "some", "some", "none")
	for i := range s.partitions {
		p := &s.partitions[i]
		p.records = seededPick(d, 0, 4, 9, 9, 300)
		p.transactions = d.oneIn(4)
		p.commit = -1
		p.start = int64(min(p.records, seededPick(d, 0, 3)))
		chosen := d.oneIn(2)
		if committed == "all" || committed == "some" && chosen {
			within := p.start + d.Int64N(int64(p.records)-p.start+1)
			p.commit = seededPick(d, within, within, within, int64(p.records), 0, seededBeyondEnd)
		}
	}
}

func (s *seededScript) drawRound(d seededDice, last bool) seededRound {
	r := seededRound{
		topics: seededPick(d, []string{"a"}, []string{"a", "b"}, []string{"a", "b"}, []string{"b"}),
		before: seededPick(d, 0, 2), writes: 1 + d.IntN(4), asksEnd: d.oneIn(4),
		move:    seededPick(d, "", "", "", "", "MarkOffset", "ResetOffset", "both", "negative"),
		loop:    seededPick(d, "range", "select", "select without ok", "batch"),
		marks:   seededPick(d, "each", "each", "even", "first", "none"),
		commits: d.oneIn(3), returnsErr: d.oneIn(4), cleanupFails: d.oneIn(8),
		event: seededPick(d, "", "", seededVisit, seededBreak, seededPause),
		end: seededPick(d, seededCancel, seededCancel, seededCancel, seededCancel,
			seededReturn, seededFailure, seededEviction, seededSetupFailure),
	}
	sameTopics := d.oneIn(2)
	if len(s.rounds) > 0 && sameTopics {
		r.topics = s.rounds[len(s.rounds)-1].topics
	}
	closes := d.oneIn(2)
	if last && closes {
		r.end = seededClose
		// Without its client, Sarama retries for ever, or ends claims and session in either order.
		if s.shared && !s.has("endless retries") && !s.has("no backoff") {
			r.end = seededPick(d, seededClose, seededCloseClient)
		}
	}
	if r.move != "" && s.mayHaveStoredStarts() {
		r.move = "both"
	}
	invalid := func(p seededPartition) bool { return p.outOfRange(p.commit) }
	if s.has("no reset") && slices.ContainsFunc(s.partitionsOf(r.topics...), invalid) {
		r.end, r.move = seededInvalid, ""
	}
	early := d.oneIn(3)
	if len(s.rounds) == 0 && early && (r.end == seededCancel || r.end == seededClose) {
		r.moment = seededPick(d, seededMoments...)
		if r.moment.key == kmsg.JoinGroup && (s.has("version 1.0") || s.has("static")) {
			r.moment.nth = 1 // such a member needs no join to get its id
		}
		if r.moment.key == kmsg.OffsetFetch && !s.has("oldest") {
			r.moment.key = kmsg.SyncGroup // ours fetches offsets before it joins, too
		}
	}
	faulty := d.oneIn(2)
	if r.reads() && faulty && !s.has("no retries") {
		s.drawFault(d, &r)
	}
	if s.has("endless retries") && r.end == seededEviction { // Sarama would repeat its last commit for ever
		r.end = seededCancel
	}
	// An automatic commit would race with these endings.
	r.commits = r.commits || r.end == seededEviction || r.end == seededCloseClient

	switch {
	case !r.reads(), r.fault.lasts,
		r.event == seededVisit && (s.has("short rebalances") || s.has("no retries") || r.fault.lingers),
		r.event == seededBreak && s.has("no retries"),
		r.event == seededVisit && len(r.topics) == 1,
		r.event == seededBreak && (s.has("no autocommit") || r.commits), // Sarama's Commit tries only once
		r.event == seededPause && r.end != seededCancel:
		r.event = ""
	}
	if r.event == "" && !r.fault.lasts && r.reads() && (r.end == seededCancel || r.end == seededClose) {
		r.limit = seededPick(d, 0, 0, 2)
	}
	return r
}

func (s *seededScript) drawFault(d seededDice, r *seededRound) {
	lasted := slices.ContainsFunc(s.rounds, func(r seededRound) bool { return r.fault.lasts })
	passes := d.oneIn(2)
	if lasted || passes || s.has("endless retries") {
		f := seededPick(d, seededPassingFaults...)
		f.lingers = f.lingers && !s.has("no backoff") && (f.key == kmsg.Fetch || len(s.rounds) == 0)
		// Sarama's Commit tries only once, so an automatic commit must follow.
		mayLoseCommit := f.key == kmsg.OffsetCommit || f.key == kmsg.FindCoordinator
		if s.has("endless retries") && f.code == sarama.ErrConsumerCoordinatorNotAvailable {
			return // Sarama would look for __consumer_offsets for ever
		}
		if !mayLoseCommit || !s.has("no autocommit") && r.end != seededEviction && r.end != seededCloseClient {
			r.fault = f
		}
		return
	}
	f := seededPick(d, seededLastingFaults...)
	if s.mayNotSend(f.key) || f.key == kmsg.ListOffsets && s.mayNeedNoLookup(r) {
		return
	}
	r.fault = f
	r.fault.lasts = true
	switch f.key {
	case kmsg.Fetch:
	case kmsg.Heartbeat:
		r.end = seededHeartbeat
	case kmsg.OffsetCommit:
		r.marks = "each"
		r.commits = true
		r.end = seededCancel
	default:
		r.end = seededRefusal
	}
}

// drawSeededBatch returns the same records whenever it is called for the same
// offset. It leaves out zstd, whose codecs cannot be shared between bubbles.
func drawSeededBatch(seed uint64, offset int64, count int) *sarama.RecordBatch {
	d := seededDice{rand.New(rand.NewPCG(seed, uint64(offset)+1))}
	field := func() []byte { return seededPick(d, nil, []byte{}, fmt.Append(nil, "x", d.IntN(100))) }
	first := time.Date(2026, 1, 1, 0, 0, d.IntN(60), 0, time.UTC)
	batch := &sarama.RecordBatch{
		Version: 2, ProducerID: -1, ProducerEpoch: -1, LastOffsetDelta: int32(count - 1),
		FirstTimestamp: first, MaxTimestamp: first.Add(time.Second),
		Codec: seededPick(d, sarama.CompressionNone, sarama.CompressionNone, sarama.CompressionGZIP,
			sarama.CompressionSnappy, sarama.CompressionLZ4),
		CompressionLevel: sarama.CompressionLevelDefault,
	}
	for i := range int64(count) {
		record := &sarama.Record{OffsetDelta: i, Key: field(), Value: field()}
		record.TimestampDelta = time.Duration(d.IntN(1000)) * time.Millisecond
		for range d.IntN(3) {
			record.Headers = append(record.Headers, &sarama.RecordHeader{Key: []byte("h"), Value: field()})
		}
		batch.Records = append(batch.Records, record)
	}
	return batch
}
