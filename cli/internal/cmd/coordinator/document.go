package coordinator

import (
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// doc is the stable JSON format, documented in docs/reference/formats.md.
type doc struct {
	Partitions int32      `json:"partitions"`
	Groups     []groupDoc `json:"groups"`
	Logs       []logDoc   `json:"logs,omitempty"`
	Remarks    []string   `json:"remarks"`
}

type groupDoc struct {
	Group     string    `json:"group"`
	Hash      int32     `json:"hash"`
	Partition int32     `json:"partition"`
	Changes   []change  `json:"changes,omitempty"`
	Cluster   *found    `json:"cluster,omitempty"` // omitted if no cluster is given
	Stored    *groupLog `json:"stored,omitempty"`
}

// change describes how a group is affected if __consumer_offsets has a
// different partition count.
type change struct {
	Partitions int32 `json:"partitions"`
	Partition  int32 `json:"partition"`
	Lost       bool  `json:"lost"` // committed offsets would no longer be found
}

type found struct {
	Leader      *broker `json:"leader"`
	Replicas    []int32 `json:"replicas"`
	InSync      []int32 `json:"in_sync"`
	Coordinator *broker `json:"coordinator"`
	Agrees      *bool   `json:"agrees"`
	Listed      bool    `json:"listed"`
}

type broker struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
}

type logDoc struct {
	Partition       int32          `json:"partition"`
	Start           int64          `json:"start"`
	End             int64          `json:"end"`
	Records         int            `json:"records"`
	Unknown         map[string]int `json:"unknown"`
	Malformed       int            `json:"malformed"`
	Misplaced       int            `json:"misplaced"`
	MisplacedGroups []string       `json:"misplaced_groups"`
	Dropped         int            `json:"dropped"`
}

// groupLog holds a group's stored records.
type groupLog struct {
	Records map[string]int `json:"records"`
	State   *stateDoc      `json:"state"`
	Offsets []offsetDoc    `json:"offsets"`
}

type stateDoc struct {
	Record       int64       `json:"record"`
	Time         string      `json:"time"`
	Writes       int         `json:"writes"`
	Deleted      bool        `json:"deleted"`
	ProtocolType string      `json:"protocol_type,omitempty"`
	Generation   *int32      `json:"generation,omitempty"`
	Strategy     string      `json:"strategy,omitempty"`
	Leader       string      `json:"leader,omitempty"`
	Since        string      `json:"since,omitempty"`
	Members      []memberDoc `json:"members,omitempty"`
}

type memberDoc struct {
	ID               string             `json:"id"`
	Instance         string             `json:"instance,omitempty"`
	ClientID         string             `json:"client_id"`
	Host             string             `json:"host"`
	SessionTimeout   int64              `json:"session_timeout_ms"`
	RebalanceTimeout int64              `json:"rebalance_timeout_ms"`
	Topics           []string           `json:"topics"`
	Assignment       map[string][]int32 `json:"assignment"`
	Problem          string             `json:"problem,omitempty"`
}

type offsetDoc struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Record      int64  `json:"record"`
	Writes      int    `json:"writes"`
	Deleted     bool   `json:"deleted"`
	Committed   string `json:"committed"`
	Offset      *int64 `json:"offset"`
	LeaderEpoch *int32 `json:"leader_epoch"`
	Metadata    string `json:"metadata,omitempty"`
}

func document(a *findings) doc {
	d := doc{Partitions: a.counts[0], Groups: make([]groupDoc, len(a.groups)), Remarks: append([]string{}, a.remarks...)}
	for i, name := range a.groups {
		g := groupDoc{Group: name, Hash: grouplog.Hash(name), Partition: a.partition(i, 0)}
		for k, n := range a.counts[1:] {
			p := a.partition(i, k+1)
			g.Changes = append(g.Changes, change{Partitions: n, Partition: p, Lost: p != g.Partition})
		}
		if a.cluster != nil {
			g.Cluster = clusterDoc(a.cluster, i)
		}
		if c := a.contents(i); c != nil {
			g.Stored = storedDoc(c.digest.Group(name))
		}
		d.Groups[i] = g
	}
	for _, c := range a.logs {
		d.Logs = append(d.Logs, logDoc{
			Partition: c.Partition, Start: c.Start, End: c.End, Records: c.Records, Unknown: c.digest.Unknown, Malformed: c.digest.Malformed,
			Misplaced: c.digest.Misplaced, MisplacedGroups: append([]string{}, c.digest.MisplacedNames()...), Dropped: c.digest.Dropped,
		})
	}
	return d
}

func clusterDoc(p *live.Placement, i int) *found {
	g := &p.Groups[i]
	f := &found{Coordinator: brokerDoc(g.Broker), Listed: g.Listed, Replicas: []int32{}, InSync: []int32{}}
	if at := p.Of(g.Group); at != nil {
		f.Leader = brokerDoc(at.Leader)
		f.Replicas = append(f.Replicas, at.Replicas...)
		f.InSync = append(f.InSync, at.InSync...)
	}
	if agrees, known := p.Agrees(i); known {
		f.Agrees = &agrees
	}
	return f
}

func brokerDoc(b *live.Broker) *broker {
	if b == nil {
		return nil
	}
	return &broker{b.ID, b.Addr}
}

func storedDoc(g *stored.Group) *groupLog {
	d := &groupLog{Records: map[string]int{}, Offsets: []offsetDoc{}}
	for k, n := range g.Records {
		d.Records[k.String()] = n
	}
	for _, h := range g.Offsets() {
		o := offsetDoc{
			Topic: h.Record.At.Topic, Partition: h.Record.At.Partition, Record: h.Offset, Writes: h.Writes, Deleted: h.Record.Deleted, Committed: stamp(h.Time),
		}
		if c := h.Record.Commit; c != nil {
			o.Committed = stamp(c.Time)
			o.Offset = &c.Offset
			o.Metadata = c.Metadata
			if c.LeaderEpoch >= 0 {
				o.LeaderEpoch = &c.LeaderEpoch
			}
		}
		d.Offsets = append(d.Offsets, o)
	}
	if h := g.State; h != nil {
		d.State = &stateDoc{Record: h.Offset, Time: stamp(h.Time), Writes: h.Writes, Deleted: h.Record.Deleted}
		if s := h.Record.State; s != nil {
			d.State.fill(s)
		}
	}
	return d
}

func (d *stateDoc) fill(s *grouplog.GroupValue) {
	d.ProtocolType = s.ProtocolType
	d.Generation = &s.Generation
	d.Strategy = s.Protocol
	d.Leader = s.Leader
	if !s.Since.IsZero() {
		d.Since = stamp(s.Since)
	}
	for i := range s.Members {
		m := &s.Members[i]
		member := memberDoc{
			ID: m.ID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.Host, SessionTimeout: m.SessionTimeout.Milliseconds(),
			RebalanceTimeout: m.RebalanceTimeout.Milliseconds(), Topics: []string{}, Assignment: map[string][]int32{},
		}
		given, err := assigned(s, m)
		for _, tp := range given {
			member.Assignment[tp.Topic] = append(member.Assignment[tp.Topic], tp.Partitions...)
		}
		if err == nil {
			member.Topics, err = subscribed(s, m)
		}
		if err != nil {
			member.Problem = err.Error()
		}
		d.Members = append(d.Members, member)
	}
}

// subscribed decodes which topics a member reads.
func subscribed(s *grouplog.GroupValue, m *grouplog.GroupMember) ([]string, error) {
	if s.ProtocolType != "consumer" {
		return []string{}, nil
	}
	said, err := protocol.DecodeSubscription(m.Subscription)
	return append([]string{}, said.Topics...), err
}
