package trace

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/strategy"
)

// An Anonymiser replaces every name in a group's trace lines by a consistent
// pseudonym. Pseudonyms sort like the original names, so assignors that depend
// only on the order give the same result. It must therefore learn all lines
// before it anonymises the first. The zero value is ready to use.
//
// It keeps times, counts and measurements. It drops free text (reasons, errors,
// specifications) and unknown fields.
type Anonymiser struct {
	groups   map[string]pseudonyms
	numbered bool
}

// Learn collects the names in a line. It does not retain r.
func (a *Anonymiser) Learn(r *Rebalance) {
	if a.groups == nil {
		a.groups = map[string]pseudonyms{}
	}
	if a.groups[r.Group] == nil {
		a.groups[r.Group] = pseudonyms{}
	}
	a.groups[r.Group].line(r)
}

// Line returns the anonymised copy of a line that a has learned.
func (a *Anonymiser) Line(r *Rebalance) *Rebalance {
	if !a.numbered {
		a.numbered = true
		for _, p := range a.groups {
			p.number()
		}
	}
	return a.groups[r.Group].line(r)
}

// Copy anonymises one group's lines of a trace that a has learned. It drops a
// truncated last line. It returns errors from writing to out and from [Read].
// The file name is used only in errors.
func (a *Anonymiser) Copy(out io.Writer, file string, in io.Reader, group string) error {
	w := NewWriter(out)
	for r, err := range Read(file, in) {
		if err == nil && r.Group == group {
			err = w.Write(a.Line(r))
		}
		if err != nil && !errors.Is(err, ErrCut) {
			return err
		}
	}
	return nil
}

// pseudonyms holds the replacement for each name, by kind of name, such as
// "topic". Each name maps to itself until [pseudonyms.number] is called.
type pseudonyms map[string]map[string]string

// public lists the built-in names, which reveal nothing private and are kept.
var public = map[string][]string{
	"assignor": {"load", "range", "roundrobin", "sticky", "uniform"},
	"signal": {
		strategy.SignalLag, strategy.SignalRate, strategy.SignalActive, strategy.SignalUptime,
		strategy.SignalLoadWork, strategy.SignalLoadBacklog, strategy.SignalLoadArrivals, strategy.SignalLoadCost,
		strategy.SignalLoadSpeed, strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown,
		strategy.SignalLoadDelay, strategy.SignalLoadBurst,
	},

	// Other programs may write any text in these fields, so only known values
	// are kept.
	"source":   {SourceRecords, SourceLog},
	"protocol": {ProtocolConsumer},
	"mode":     {"eager", "cooperative"},
	"role": {
		deploy.AwaitsPredecessor, deploy.AwaitsSuccessor, deploy.Successor, deploy.Predecessor, deploy.HandsBack,
	},
	"callback": {"assign", "revoke", "lost"},
	"cause": {
		string(strategy.CausePanic), string(strategy.CauseError),
		string(strategy.CauseDeadline), string(strategy.CauseInvalid),
	},
	"reason": {
		string(strategy.ReasonWithheld), string(strategy.ReasonIneligible),
		string(strategy.ReasonLimit), string(strategy.ReasonDraining),
	},
}

// number assigns the pseudonyms. Zero padding preserves their sort order.
func (p pseudonyms) number() {
	for kind, names := range p {
		width := len(strconv.Itoa(len(names)))
		for i, name := range slices.Sorted(maps.Keys(names)) {
			names[name] = fmt.Sprintf("%s-%0*d", kind, width, i+1)
		}
	}
}

func (p pseudonyms) of(kind, name string) string {
	if known := p[kind][name]; known != "" {
		return known
	}
	if name == "" || slices.Contains(public[kind], name) {
		return name
	}

	if p[kind] == nil {
		p[kind] = map[string]string{}
	}
	p[kind][name] = name
	return name
}

// line returns an anonymised copy of r. It copies fields one by one, so that a
// field added to the format cannot leak by default.
func (p pseudonyms) line(r *Rebalance) *Rebalance {
	c := &Rebalance{
		Source: p.of("source", r.Source), Time: r.Time.UTC(), Group: p.of("group", r.Group), Generation: r.Generation, Assignor: p.assignor(r.Assignor),
		Mode: p.of("mode", r.Mode), Member: p.of("member", r.Member), Instance: p.of("instance", r.Instance), Leader: r.Leader, LeaderID: p.of("member", r.LeaderID),
		JoinedMS: r.JoinedMS, TookMS: r.TookMS, AssignMS: r.AssignMS, Protocol: p.of("protocol", r.Protocol),
		Assigned: p.partitions(r.Assigned), Added: p.partitions(r.Added), Removed: p.partitions(r.Removed),
	}
	for _, call := range r.Callbacks {
		hidden := Callback{Callback: p.of("callback", call.Callback), Partitions: p.partitions(call.Partitions), MS: call.MS}
		if call.Error != "" {
			hidden.Error = "failed"
		}
		c.Callbacks = append(c.Callbacks, hidden)
	}
	for _, f := range r.Failures {
		c.Failures = append(c.Failures, Failure{Assignor: p.assignor(f.Assignor), Cause: p.of("cause", f.Cause)})
	}
	c.Deploy = keys(p, "member", r.Deploy)
	for id, role := range c.Deploy {
		c.Deploy[id] = deploy.Role{Name: p.of("role", role.Name), Partner: p.of("member", role.Partner)}
	}
	if r.Asked != nil {
		c.Asked = p.group(r.Asked)
	}
	if r.Answer != nil {
		c.Answer = p.answer(r.Answer)
	}
	return c
}

// assignor returns the pseudonym of an assignor name. It keeps the prefix
// "cooperative-", which identifies the rebalance protocol.
func (p pseudonyms) assignor(name string) string {
	if rest, ok := strings.CutPrefix(name, "cooperative-"); ok {
		return "cooperative-" + p.of("assignor", rest)
	}
	return p.of("assignor", name)
}

func (p pseudonyms) group(g *strategy.Group) *strategy.Group {
	c := &strategy.Group{}
	for i := range g.Topics {
		t := &g.Topics[i]
		hidden := strategy.Topic{
			Name: p.of("topic", t.Name), Partitions: t.Partitions, Weights: t.Weights, LeaderRacks: p.list("rack", t.LeaderRacks), Signals: keys(p, "signal", t.Signals),
		}
		for _, racks := range t.Racks {
			hidden.Racks = append(hidden.Racks, p.list("rack", racks))
		}
		c.Topics = append(c.Topics, hidden)
	}
	var topics []string
	for i := range g.Members {
		// Subscriptions are most of a large group, and mostly equal.
		m := &g.Members[i]
		if i == 0 || !slices.Equal(m.Topics, g.Members[i-1].Topics) {
			topics = p.list("topic", m.Topics)
		}
		labels := keys(p, "label", m.Labels)
		for key, value := range labels {
			labels[key] = p.of("value", value)
		}
		c.Members = append(c.Members, strategy.Member{
			ID: p.of("member", m.ID), InstanceID: p.of("instance", m.InstanceID), Rack: p.of("rack", m.Rack),
			Topics: topics, Owned: p.partitions(m.Owned), Generation: m.Generation,
			Capacity: m.Capacity, Draining: m.Draining, Uptime: m.Uptime,
			Signals: keys(p, "signal", m.Signals), Labels: labels,
		})
	}
	return c
}

func (p pseudonyms) answer(a *strategy.Assignment) *strategy.Assignment {
	c := &strategy.Assignment{Members: keys(p, "member", a.Members), Stopped: p.of("objective", a.Stopped)}
	for id, list := range c.Members {
		c.Members[id] = p.partitions(list)
	}
	for _, u := range a.Unassigned {
		reason := strategy.Reason(p.of("reason", string(u.Reason)))
		c.Unassigned = append(c.Unassigned, strategy.Unassigned{
			Topic: p.of("topic", u.Topic), Partition: u.Partition, Reason: reason, Intended: u.Intended,
		})
	}
	return c
}

func (p pseudonyms) partitions(list []strategy.TopicPartitions) []strategy.TopicPartitions {
	list = slices.Clone(list)
	for i := range list {
		list[i].Topic = p.of("topic", list[i].Topic)
	}
	return list
}

func (p pseudonyms) list(kind string, names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = p.of(kind, name)
	}
	return names
}

// keys returns a copy of a map with pseudonyms for keys.
func keys[V any](p pseudonyms, kind string, m map[string]V) map[string]V {
	if m == nil {
		return nil
	}
	c := make(map[string]V, len(m))
	for key, value := range m {
		c[p.of(kind, key)] = value
	}
	return c
}
