package history

import (
	"bytes"
	"errors"
	"iter"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// doc is the stable JSON format described in docs/reference/formats.md. It
// omits the generations, which [parts] streams separately.
type doc struct {
	Group   string     `json:"group"`
	Summary summaryDoc `json:"summary"`
	Flags   []flagDoc  `json:"flags"`
	Remarks []string   `json:"remarks"`
	Log     *logDoc    `json:"log,omitempty"`
}

type summaryDoc struct {
	Generations int    `json:"generations"`
	Missing     int    `json:"missing"`
	From        string `json:"from,omitempty"`
	To          string `json:"to,omitempty"`
	Joined      int    `json:"joined"`
	Returned    int    `json:"returned"`
	Left        int    `json:"left"`
	Lost        int    `json:"lost"`
	Gone        int    `json:"gone"`
	Voluntary   int    `json:"voluntary"`
	Forced      int    `json:"forced"`
	Excess      int    `json:"excess"`
	Backwards   int    `json:"backwards"`
	Recreated   int    `json:"anew"`
}

type flagDoc struct {
	Kind   history.FlagKind `json:"kind"`
	Member string           `json:"member,omitempty"`
	Times  int              `json:"times"`
	From   int32            `json:"from"`
	To     int32            `json:"to"`
	Rate   float64          `json:"rate,omitempty"`
}

type logDoc struct {
	Partition int32          `json:"partition"`
	Start     int64          `json:"start"`
	End       int64          `json:"end"`
	Records   int            `json:"records"`
	OfGroup   int            `json:"of_group"`
	Unknown   map[string]int `json:"unknown"`
	Malformed int            `json:"malformed"`
}

type generationDoc struct {
	Generation int32             `json:"generation"`
	Time       string            `json:"time"`
	Record     *int64            `json:"record"`
	Protocol   history.Protocol  `json:"protocol"`
	Strategy   string            `json:"strategy,omitempty"`
	Leader     string            `json:"leader,omitempty"`
	Cause      history.Cause     `json:"cause"`
	Reason     string            `json:"reason,omitempty"`
	Count      *int              `json:"count"`
	Missing    int               `json:"missing"`
	Recreated  bool              `json:"anew,omitempty"`
	BackMS     int64             `json:"back_ms,omitempty"`
	SettledMS  *int64            `json:"settled_ms,omitempty"`
	Joined     []arrivalDoc      `json:"joined"`
	Gone       []departureDoc    `json:"gone"`
	Changed    []modificationDoc `json:"changed"`
	Grown      []growthDoc       `json:"grown"`
	Members    []memberDoc       `json:"members"`
	Moved      []moveDoc         `json:"moved"`
	Placed     int               `json:"placed"`
	Withheld   int               `json:"withheld"`
	Idle       int               `json:"idle"`
	Metrics    *strategy.Metrics `json:"metrics"`
}

type identity struct {
	ID       string `json:"id"`
	Instance string `json:"instance,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	Host     string `json:"host,omitempty"`
}

type arrivalDoc struct {
	identity
	Returned   bool   `json:"returned"`
	PreviousID string `json:"instead,omitempty"`
}

type departureDoc struct {
	identity
	How *history.How `json:"how"`
	Why string       `json:"why,omitempty"`
}

type modificationDoc struct {
	identity
	What string `json:"what"`
}

type growthDoc struct {
	Topic string `json:"topic"`
	From  int32  `json:"from"`
	To    int32  `json:"to"`
}

type memberDoc struct {
	identity
	Rack             string             `json:"rack,omitempty"`
	Topics           []string           `json:"topics"`
	Pattern          string             `json:"pattern,omitempty"`
	Capacity         int32              `json:"capacity"`
	Labels           map[string]string  `json:"labels,omitempty"`
	SessionTimeout   int64              `json:"session_timeout_ms"`
	RebalanceTimeout int64              `json:"rebalance_timeout_ms"`
	Assignment       map[string][]int32 `json:"assignment"`
	Problem          string             `json:"problem,omitempty"`
	Policy           string             `json:"policy,omitempty"`
}

type moveDoc struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      string `json:"from"`
	To        string `json:"to"`
	Kind      string `json:"kind"`
}

// errStopped ends a walk whose reader wants no more.
var errStopped = errors.New("stopped")

// parts returns the JSON document one generation at a time, as the whole can be
// large.
func parts(a *findings) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		text, err := output.EncodeJSON(document(a))
		if err != nil {
			yield(nil, err)
			return
		}

		// The head waits for what follows, so that an empty list is in one part.
		text = append(bytes.TrimSuffix(text, []byte("}\n")), `,"generations":[`...)
		separator := ""
		err = a.Walk(func(g *history.Generation, moves []history.Move) error {
			encoded, err := output.EncodeJSON(generation(g, moves))
			text = append(append(text, separator...), bytes.TrimSuffix(encoded, []byte("\n"))...)
			if !yield(text, err) || err != nil {
				return errStopped
			}
			text, separator = text[:0], ","
			return nil
		})
		if err == nil {
			yield(append(text, "]}\n"...), nil)
		}
	}
}

func document(a *findings) doc {
	s := a.Summarise()
	d := doc{Group: a.Group, Flags: []flagDoc{}, Remarks: append([]string{}, a.remarks...), Summary: summaryDoc{
		Generations: s.Generations, Missing: s.Missing, Joined: s.Joined, Returned: s.Returned, Left: s.Left, Lost: s.Lost, Gone: s.Gone,
		Voluntary: s.Voluntary, Forced: s.Forced, Excess: s.Excess, Backwards: s.Backwards, Recreated: s.Recreated,
	}}
	if s.Generations > 0 {
		d.Summary.From, d.Summary.To = stamp(s.From), stamp(s.To)
	}
	for _, f := range a.Flags() {
		d.Flags = append(d.Flags, flagDoc{Kind: f.Kind, Member: f.Member, Times: f.Times, From: f.From.Generation, To: f.To.Generation, Rate: f.Rate})
	}
	if l := a.log; l != nil {
		d.Log = &logDoc{Partition: l.Partition, Start: l.Start, End: l.End, Records: l.Records, OfGroup: l.ofGroup, Unknown: l.unknown, Malformed: l.malformed}
	}
	return d
}

// generation converts a generation and its moves to their JSON form.
func generation(from *history.Generation, moves []history.Move) *generationDoc {
	out := &generationDoc{
		Generation: from.Generation, Time: stamp(from.Time), Protocol: from.Protocol, Strategy: from.Assignor,
		Leader: from.Leader, Cause: from.Cause, Reason: from.Reason,
		Missing: from.Missing, Recreated: from.Recreated, BackMS: from.Back.Milliseconds(),
		Placed: from.Placed, Withheld: from.Withheld, Idle: from.Idle,
		// Empty lists must be encoded as [], not as null.
		Joined: []arrivalDoc{}, Gone: []departureDoc{}, Changed: []modificationDoc{},
		Grown: []growthDoc{}, Members: []memberDoc{}, Moved: []moveDoc{},
	}

	// Values that the sources do not have stay nil.
	if from.Offset >= 0 {
		out.Record = &from.Offset
	}
	if from.Count >= 0 {
		out.Count = &from.Count
	}
	if !from.Settled.IsZero() {
		out.SettledMS = new(max(0, from.Settled.Sub(from.Time).Milliseconds()))
	}
	if from.Measured {
		out.Metrics = &from.Metrics
	}

	for _, a := range from.Joined {
		out.Joined = append(out.Joined,
			arrivalDoc{identity: identify(a.Member), Returned: a.Returned, PreviousID: a.PreviousID})
	}
	for _, departure := range from.Gone {
		gone := departureDoc{identity: identify(departure.Member), Why: departure.Why}
		if departure.How != history.NotTold {
			gone.How = &departure.How
		}
		out.Gone = append(out.Gone, gone)
	}
	for _, m := range from.Changed {
		out.Changed = append(out.Changed, modificationDoc{identity: identify(m.Member), What: m.What})
	}
	for _, t := range from.Grown {
		out.Grown = append(out.Grown, growthDoc(t))
	}

	for _, m := range from.Members {
		out.Members = append(out.Members, member(m))
	}
	for _, m := range moves {
		kind := "voluntary"
		if m.Forced {
			kind = "forced"
		}
		move := moveDoc{Topic: m.Topic, Partition: m.Partition, From: m.From, To: m.To, Kind: kind}
		out.Moved = append(out.Moved, move)
	}
	return out
}

func identify(m *history.Member) identity {
	return identity{ID: m.ID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.Host}
}

func member(m *history.Member) memberDoc {
	d := memberDoc{
		identity: identify(m), Rack: m.Rack, Topics: append([]string{}, m.Topics...), Pattern: m.Pattern, SessionTimeout: m.Session.Milliseconds(),
		RebalanceTimeout: m.Rebalance.Milliseconds(), Assignment: partitionlist.ToMap(m.Assigned), Problem: m.Problem,
	}
	d.Labels = m.Labels
	d.Policy = m.Policy
	if !m.Draining {
		d.Capacity = max(1, m.Capacity)
	}
	return d
}
