package live

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/strategy"
)

// Kafka's names for the group types.
const (
	Classic  = "classic"  // the group leader computes the assignment
	Consumer = "consumer" // the broker computes the assignment (KIP-848)
)

// Unknown stands for an offset or a lag that is not known: nothing is committed, or the request failed or was denied.
const Unknown int64 = -1

// A Broker is a broker's id and address.
type Broker struct {
	ID   int32
	Addr string
}

// A Group is a consumer group at one moment.
type Group struct {
	Name         string
	Type         string // [Classic] or [Consumer]
	ProtocolType string // "consumer", or "" for a classic group that has only committed offsets
	Protocol     string // name of the client-side or server-side assignor; "" without members
	State        string // the state name that the broker reports
	// Epoch is the epoch of the last assignment. It is [strategy.NoGeneration]
	// for a classic group, whose generation brokers do not report.
	Epoch       int32
	Coordinator Broker
	Members     []Member     // sorted by [strategy.Member.Compare]
	Deploy      deploy.Roles // who waits for whom
	// Leader is the id of a classic group's leader, or "" if it is not known.
	// Coordinators do not report it, so the caller sets this field.
	Leader string
	// Topics lists the topics that are subscribed, are assigned or have
	// committed offsets, sorted by name.
	Topics []Topic
	// Remarks has one sentence for each anomaly or read failure. Remarks about
	// members come before remarks about topics.
	Remarks []string
	// Unknowns repeats the remarks about a subscription, an assignment or a
	// subscribed topic that could not be read.
	Unknowns []string
	// Load is nil unless [Options.Load] is set and a member has published a
	// load report. LoadErr says why the reports could not be fetched.
	Load    *Load
	LoadErr error

	// Eager is true if the assignor is cooperative, but the members' last joins
	// show that all of them revoke everything in a rebalance. MayBeEager is true
	// if the joins show neither protocol, as in a group's first generation.
	Eager, MayBeEager bool

	OffsetsUnknown bool // the coordinator did not return the committed offsets
	// CommitsUnknown is true if the caller could not find out whether clients
	// commit offsets without joining the group. See [Topic.Standalone].
	CommitsUnknown bool

	committed offsets // temporary; fillTopics moves these offsets into Topics
}

// A Member is a member of a consumer group.
type Member struct {
	ID         string
	InstanceID string // "" for a dynamic member
	ClientID   string
	Host       string // the client's address, without the leading slash that brokers add
	Rack       string // "" if unknown
	Topics     []string
	// Pattern is the member's subscription regex, if it has one. Topics then
	// includes the matching topics.
	Pattern string
	Owned   []strategy.TopicPartitions // the current assignment, sorted
	Target  []strategy.TopicPartitions // the target assignment (KIP-848)
	Epoch   int32                      // the member epoch; see Group.Epoch

	// Only assignkit members send these fields.
	Labels   map[string]string
	Capacity int32 // the member's relative capacity; 0 counts as 1
	Draining bool
	Revision string
	Policy   string        // the version of its rules file or plugin when it last joined
	Uptime   time.Duration // 0 unless the group's assignor uses it

	UserData []byte // what the member sent for the assignor Group.Protocol

	// SetAside means that the member's subscription could not be decoded.
	// Problem describes any defect in its metadata.
	SetAside bool
	Problem  string
}

// addUnknown adds a remark that is also one of [Group.Unknowns].
func (g *Group) addUnknown(remark string) {
	g.Remarks = append(g.Remarks, remark)
	g.Unknowns = append(g.Unknowns, remark)
}

// Moving reports whether the group is rebalancing. A classic group's assignment
// is then unknown.
func (g *Group) Moving() bool { return moving(g.State) }

// HasPolicy reports whether a member has sent the version of its policy.
func (g *Group) HasPolicy() bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool { return m.Policy != "" })
}

// Count returns the number of partitions that the member has.
func (m *Member) Count() int { return strategy.Count(m.Owned) }

// A Topic is a group's view of a topic. Its slices are indexed by partition.
type Topic struct {
	Name       string
	Subscribed bool // whether any member subscribes to the topic
	// Standalone is true if a client commits offsets for the topic without
	// joining the group. The caller sets this field.
	Standalone bool
	// Gone means that the topic does not exist. Denied means that the user may
	// not describe it. In both cases, the topic's partitions are inferred from
	// the group.
	Gone, Denied bool
	counted      bool // the partition count is known

	Racks     [][]string // racks of the replicas; nil if brokers have no racks
	Leaders   []string   // each leader's rack, or ""; nil if brokers have no racks
	Owner     []int32    // index into Group.Members, or [strategy.NoOwner]
	Committed []int64    // committed offsets, or [Unknown]
	End       []int64    // log end offsets, or [Unknown]
}

// Lag is how many records of a partition the group has not committed, or [Unknown].
func (t *Topic) Lag(partition int) int64 {
	if t.Committed[partition] < 0 || t.End[partition] < 0 {
		return Unknown
	}
	return max(0, t.End[partition]-t.Committed[partition]) // the log may have been truncated
}

// TotalLag sums the known lags of all partitions.
func (t *Topic) TotalLag() int64 {
	sum := int64(0)
	for p := range t.Owner {
		sum += max(0, t.Lag(p))
	}
	return sum
}

// Lags returns the total lag of each member and of the whole group. An unknown
// lag counts as 0.
func (g *Group) Lags() (members []int64, all int64) {
	members = make([]int64, len(g.Members))
	for i := range g.Topics {
		t := &g.Topics[i]
		for p, o := range t.Owner {
			lag := max(0, t.Lag(p))
			all += lag
			if o >= 0 {
				members[o] += lag
			}
		}
	}
	return members, all
}

// Partitions returns the number of partitions in all topics.
func (g *Group) Partitions() int {
	n := 0
	for i := range g.Topics {
		n += len(g.Topics[i].Owner)
	}
	return n
}

// Unconsumed returns the unowned partitions of subscribed topics. If the group
// has no members, it returns all partitions, except those of topics with
// [Topic.Standalone] set.
func (g *Group) Unconsumed() []strategy.TopicPartitions {
	var out []strategy.TopicPartitions
	for i := range g.Topics {
		t := &g.Topics[i]
		if t.Gone || t.Standalone || !t.Subscribed && len(g.Members) > 0 {
			continue
		}
		var free []int32
		for p, o := range t.Owner {
			if o < 0 {
				free = append(free, int32(p))
			}
		}
		if free != nil {
			out = append(out, strategy.TopicPartitions{Topic: t.Name, Partitions: free})
		}
	}
	return out
}

// UnknownLags counts the partitions in [Group.Strategy] that may have records,
// but whose lag is unknown.
func (g *Group) UnknownLags() (n int) {
	for i := range g.Topics {
		t := &g.Topics[i]
		for p := range t.Owner {
			if g.assigns(t) && t.Lag(p) == Unknown && t.End[p] != 0 {
				n++
			}
		}
	}
	return n
}

func (g *Group) assigns(t *Topic) bool { return !t.Gone && (t.Subscribed || len(g.Members) == 0) }

func hasOffset(offsets []int64) bool {
	return slices.ContainsFunc(offsets, func(offset int64) bool { return offset >= 0 })
}

// Strategy converts the group to an assignor's input, which shares memory with
// g. The result includes the subscribed topics. If the group has no members,
// the result includes the topics with committed offsets instead. Only the
// group's own assignor can decode the members' user data.
//
// If a topic's log end offsets are known, each partition's lag becomes its
// weight and its [strategy.SignalLag] value. An unknown lag counts as 0. If the
// group has no lag at all, no weights are set, because weights of 0 would make
// every assignment look balanced. The result also includes any load
// measurements that the members have reported.
func (g *Group) Strategy() strategy.Group {
	out := strategy.Group{Name: g.Name, Generation: g.Epoch + 1}
	hasLag := slices.ContainsFunc(g.Topics, func(t Topic) bool { return t.TotalLag() > 0 })

	// Without any commit, lags of 0 would pass for a group that has caught up.
	measured := g.UnknownLags() == 0 ||
		slices.ContainsFunc(g.Topics, func(t Topic) bool { return hasOffset(t.Committed) })
	for i := range g.Topics {
		source := &g.Topics[i]
		if !g.assigns(source) {
			continue
		}

		topic := strategy.Topic{
			Name: source.Name, Partitions: int32(len(source.Owner)), Racks: source.Racks, LeaderRacks: source.Leaders,
		}
		if measured && hasOffset(source.End) {
			lags := make([]float64, len(source.Owner))
			for p := range lags {
				lags[p] = float64(max(0, source.Lag(p)))
			}
			topic.Signals = map[string][]float64{strategy.SignalLag: lags}
			if hasLag {
				topic.Weights = lags
			}
		}
		out.Topics = append(out.Topics, topic)
	}

	for i := range g.Members {
		member := &g.Members[i]
		topics := member.Topics
		if topics == nil {
			topics = []string{} // nil would mean all topics
		}
		out.Members = append(out.Members, strategy.Member{
			ID: member.ID, InstanceID: member.InstanceID, Rack: member.Rack, Topics: topics,
			Owned: member.Owned, Generation: member.Epoch, Labels: member.Labels, Capacity: member.Capacity,
			Draining: member.Draining, Uptime: member.Uptime, UserData: member.UserData,
		})
	}

	if g.Load != nil {
		g.Load.survey.Apply(&out)
	}
	return out
}

// Relabel calls the given function to change each member's labels and capacity,
// for example from a --member-table file.
func (g *Group) Relabel(apply func(*strategy.Member)) {
	for i := range g.Members {
		m := &g.Members[i]
		s := strategy.Member{ID: m.ID, InstanceID: m.InstanceID, Rack: m.Rack, Labels: m.Labels, Capacity: m.Capacity}
		apply(&s)
		m.Labels, m.Capacity = s.Labels, s.Capacity
	}
}
