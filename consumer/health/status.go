package health

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/partitionlist"
)

//go:embed status.html
var pageText string

var page = sync.OnceValue(func() *template.Template { return template.Must(template.New("status").Parse(pageText)) })

// Status returns a handler that shows the member's state, and each partition's
// lag and pending records. The handler also shows the member's load, if
// measured, and the rebalances in h. The history h may be nil.
//
// The handler responds with HTML if the request accepts text/html, as a
// browser's does, and otherwise with JSON. The status code is 200 even if the
// member is not ready.
//
// # JSON fields
//
// Later releases may add fields.
//
//   - "group", "member", "generation", "state": The member, as in
//     [consumer.Stats].
//   - "revision", "deploy": The member's revision, and for whom it waits in a
//     rolling deploy. Both are omitted if empty.
//   - "policy": Only with rules or a plugin: "version", and any "decided" and
//     "error", as in [consumer.PolicyStats]. The log has the error's text.
//   - "ready", "problems": Whether [Ready] succeeds, and the reasons if not.
//   - "owned": The owned partitions, as {topic: [n]}.
//   - "partitions": The partitions being read: "topic", "partition", "position",
//     "committed", "end", "lag", "pending", "paused" and any "error". Unknown
//     numbers are null. "pending" counts the unfinished records of workers.
//   - "load": Only if the member measures its load: "utilisation", "slowdown",
//     "members_needed" on the member that counts them, and "partitions". Each
//     has "topic", "partition", "share", "too_hot" and, if it is too hot,
//     "advice".
//   - "rebalancing": Only during a rebalance: "began", "cause" and "reason".
//   - "rebalances": The last 20, newest first: the same fields, and
//     "generation", "seconds", "assignor", "leader", "added" and "removed".
//
// docs/reference/metrics.md lists the values of "cause", as rebalance reasons.
func Status(s Source, h *History) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Accept")
		// Writing fails only if the client has disconnected.
		if strings.Contains(r.Header.Get("Accept"), "text/html") {
			setHeaders(w, "text/html; charset=utf-8")
			_ = page().Execute(w, newStatus(s, h))
			return
		}
		setHeaders(w, "application/json")
		_ = json.NewEncoder(w).Encode(newStatus(s, h))
	})
}

// A status holds the data for both the HTML and the JSON response. Its lists
// are never null in JSON.
type status struct {
	Group       string             `json:"group"`
	Member      string             `json:"member"`
	Generation  int32              `json:"generation"`
	State       string             `json:"state"`
	Revision    string             `json:"revision,omitempty"`
	Deploy      string             `json:"deploy,omitempty"`
	Ready       bool               `json:"ready"`
	Problems    []string           `json:"problems"`
	Owned       map[string][]int32 `json:"owned"`
	Partitions  []partition        `json:"partitions"`
	Rebalancing *trigger           `json:"rebalancing,omitempty"`
	Rebalances  []rebalance        `json:"rebalances"`
	Load        *load              `json:"load,omitempty"`
	Policy      *policy            `json:"policy,omitempty"`
}

type policy struct {
	Version string `json:"version"`
	Decided string `json:"decided,omitempty"`
	Error   string `json:"error,omitempty"`
}

func newPolicy(stats *consumer.PolicyStats) *policy {
	if stats == nil {
		return nil
	}
	p := &policy{Version: stats.Version, Decided: stats.Decided}
	if stats.Err != nil {
		p.Error = readiness.Redact(stats.Err).Error() // a plugin may say anything
	}
	return p
}

// A partition's offsets and lag are nil while they are unknown.
type partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Position  *int64 `json:"position"`
	Committed *int64 `json:"committed"`
	End       *int64 `json:"end"`
	Lag       *int64 `json:"lag"`
	Pending   int    `json:"pending"`
	Paused    bool   `json:"paused"`
	Error     string `json:"error,omitempty"`
}

func newStatus(source Source, h *History) *status {
	stats, err := source.Stats(), source.Ready()
	running, finished := h.snapshot()
	s := &status{
		Group: stats.Group, Member: stats.Member, Generation: stats.Generation, State: stats.State,
		Ready: err == nil, Problems: []string{}, Owned: partitionlist.ToMap(stats.Owned), Partitions: []partition{},
		Rebalances: append([]rebalance{}, finished...), Load: newLoad(stats.Load),
		Revision: stats.Revision, Deploy: stats.Deploy, Policy: newPolicy(stats.Policy),
	}
	if err != nil {
		s.Problems = strings.Split(err.Error(), "\n")
	}
	if stats.State != stateEnded {
		s.Rebalancing = running
	}
	for _, p := range stats.Partitions {
		row := partition{
			Topic: p.Partition.Topic, Partition: p.Partition.Partition, Pending: p.Pending, Paused: p.Paused,
			Position: known(p.Position), Committed: known(p.Committed), End: known(p.End),
		}
		if lag, ok := p.Lag(); ok {
			row.Lag = &lag
		}
		if p.Err != nil {
			row.Error = partitionProblem(p.Err)
		}
		s.Partitions = append(s.Partitions, row)
	}
	return s
}

// partitionProblem describes a partition's error without the text of a handler.
func partitionProblem(err error) string {
	if failure, ok := errors.AsType[*consumer.HandlerError](err); ok {
		shown := *failure
		shown.Err = readiness.Redact(failure.Err)
		return shown.Error()
	}
	if failure, ok := errors.AsType[*sarama.ConsumerError](err); ok {
		shown := *failure
		shown.Err = readiness.Redact(failure.Err)
		return shown.Error()
	}
	return err.Error()
}

func known(offset int64) *int64 {
	if offset < 0 {
		return nil
	}
	return &offset
}

// A load is the status section of a member that measures its load.
type load struct {
	Utilisation   share           `json:"utilisation"`
	Slowdown      float64         `json:"slowdown"`
	MembersNeeded float64         `json:"members_needed,omitempty"`
	Reason        string          `json:"members_needed_reason,omitempty"`
	Partitions    []partitionLoad `json:"partitions"`
}

type partitionLoad struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Share      share  `json:"share"`
	TooHot     bool   `json:"too_hot"`
	Unmeasured bool   `json:"unmeasured,omitempty"`
	Advice     string `json:"advice,omitempty"`
}

// A share is shown as a fraction in JSON, and as a percentage in HTML.
type share float64

func (s share) String() string { return fmt.Sprintf("%.0f%%", 100*float64(s)) }

func newLoad(s *consumer.LoadStats) *load {
	if s == nil {
		return nil
	}
	l := &load{share(s.Utilisation), s.Slowdown, s.MembersNeeded, s.MembersNeededReason, []partitionLoad{}}
	for _, p := range s.Partitions {
		row := partitionLoad{
			Topic: p.Partition.Topic, Partition: p.Partition.Partition, Share: share(p.Share), TooHot: p.TooHot,
			Unmeasured: p.Unmeasured,
		}
		switch {
		case p.Unmeasured:
			row.Advice = workload.UnmeasuredAdvice
		case p.TooHot:
			row.Advice = workload.HotAdvice
		}
		l.Partitions = append(l.Partitions, row)
	}
	return l
}
