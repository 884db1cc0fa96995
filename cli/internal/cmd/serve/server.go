package serve

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// A server responds to one request at a time.
type server struct {
	assignor strategy.Assignor
	host     *host.Host      // runs the assignor for groups that use the classic protocol
	inputs   diagnose.Inputs // tracks warnings about inputs that the broker does not provide
	splits   diagnose.Splits // of the groups that the broker assigns
	table    *membertable.File
	names    *topicNames // nil without --brokers
	log      *slog.Logger

	ledMu      sync.Mutex
	led        map[string]*ledGroup // by name
	background sync.WaitGroup

	unmatched string // the last warning about unused member table entries

	warnings []string // warnings for the current response
	degraded bool     // an assignor failed during the current request
}

// start prepares the assignor, so that the first request does not wait for it.
func (s *server) start(ctx context.Context) (*pipe.Greeting, error) {
	describe.LogTo(s.assignor, s.log)
	member, err := host.NewBlocking(host.Options{Logger: s.log}, s.assignor)
	if err != nil {
		return nil, &cmdutil.UsageError{Err: err}
	}
	s.host = member.Hosts[0]
	usable, err := s.host.StartPlugins(ctx)
	if !usable {
		return nil, err
	}
	if err != nil {
		s.host.ReportStartFailure(ctx, err)
	}

	_, provides := strategy.As[strategy.UserDataProvider](s.assignor)
	_, listens := strategy.As[strategy.Notifier](s.assignor)
	return &pipe.Greeting{
		Protocol: s.host.Name(), Cooperative: s.host.Cooperative,
		Hooks: provides || listens, Polls: describe.CanChange(s.assignor),
	}, nil
}

func (s *server) respond(ctx context.Context, body []byte) interface{ Encode() []byte } {
	if pipe.IsMemberRequest(body) {
		response, err := s.respondToMember(ctx, body)
		if err != nil {
			response.Error = err.Error()
		}
		return &response
	}
	s.warnings = nil
	s.degraded = false
	members, err := s.assign(ctx, body)
	if err != nil {
		return &pipe.Response{Error: strings.Join(append([]string{err.Error()}, s.warnings...), "; ")}
	}
	return &pipe.Response{Warning: strings.Join(s.warnings, "; "), Members: members, Degraded: s.degraded}
}

func (s *server) assign(ctx context.Context, body []byte) ([]pipe.Assignment, error) {
	q, err := pipe.DecodeRequest(body)
	if err != nil {
		return nil, err
	}
	// Reserve a quarter of the time for the fallback and the response.
	ctx, cancel := context.WithTimeout(ctx, q.Timeout*3/4)
	defer cancel()
	if err := s.table.Reload(); err != nil {
		s.warn("reloading the member table failed, so the previous one applies: %v", err)
	}
	if q.Kind == pipe.Broker {
		return s.assignForBroker(ctx, q)
	}
	return s.assignForLeader(ctx, q)
}

func (s *server) warn(format string, args ...any) {
	s.addWarning(fmt.Sprintf(format, args...))
}

// addWarning adds a warning to the current response, unless it is empty.
func (s *server) addWarning(warning string) {
	if warning != "" {
		s.warnings = append(s.warnings, warning)
	}
}

// groupOf converts a request to a group. The topic names must be filled in
// already. It sorts members and topics, so that later code needs no sorted
// copy.
func groupOf(q *pipe.Request) *strategy.Group {
	g := &strategy.Group{Generation: strategy.NoGeneration, Members: make([]strategy.Member, len(q.Members))}
	for _, t := range q.Topics {
		g.Topics = append(g.Topics, topicOf(t, q.Kind))
	}
	slices.SortFunc(g.Topics, func(a, b strategy.Topic) int { return cmp.Compare(a.Name, b.Name) })
	for i, from := range q.Members {
		m := &g.Members[i]
		m.ID = from.ID
		m.InstanceID = from.InstanceID
		m.Rack = from.Rack
		m.Generation = from.Generation
		m.UserData = from.UserData
		if i > 0 && slices.Equal(from.Subscribed, q.Members[i-1].Subscribed) {
			m.Topics = g.Members[i-1].Topics
		} else {
			for _, t := range from.Subscribed {
				m.Topics = append(m.Topics, q.Topics[t].Name)
			}
			slices.Sort(m.Topics)
		}
		m.Owned = make([]strategy.TopicPartitions, len(from.Owned))
		for k, p := range from.Owned {
			slices.Sort(p.Numbers)
			m.Owned[k] = strategy.TopicPartitions{Topic: q.Topics[p.Topic].Name, Partitions: p.Numbers}
		}
		slices.SortFunc(m.Owned, func(a, b strategy.TopicPartitions) int { return cmp.Compare(a.Topic, b.Topic) })
	}
	slices.SortFunc(g.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	return g
}

// topicOf converts a topic. It sorts and deduplicates each partition's racks,
// as assignkit's consumer does.
func topicOf(from pipe.Topic, kind pipe.Kind) strategy.Topic {
	t := strategy.Topic{Name: from.Name, Partitions: from.Partitions, Racks: from.Racks}
	if kind == pipe.Classic && len(t.Racks) > 0 {
		t.LeaderRacks = make([]string, len(t.Racks))
	}
	for p, racks := range t.Racks {
		if t.LeaderRacks != nil && len(racks) > 0 {
			t.LeaderRacks[p] = racks[0]
		}
		slices.Sort(racks)
		t.Racks[p] = slices.DeleteFunc(slices.Compact(racks), func(rack string) bool { return rack == "" })
	}
	return t
}

// assignments converts a valid assignment to the response format, which uses
// the request's member order and topic indexes.
func assignments(q *pipe.Request, a *strategy.Assignment, userData map[string][]byte) []pipe.Assignment {
	index := make(map[string]int32, len(q.Topics))
	for i, t := range q.Topics {
		index[t.Name] = int32(i)
	}
	list := make([]pipe.Assignment, len(q.Members))
	for i, m := range q.Members {
		list[i] = pipe.Assignment{Partitions: make([]pipe.Partitions, len(a.Members[m.ID])), UserData: userData[m.ID]}
		for k, tp := range a.Members[m.ID] {
			list[i].Partitions[k] = pipe.Partitions{Topic: index[tp.Topic], Numbers: tp.Partitions}
		}
	}
	return list
}

const minReloadPause, maxReloadPause = time.Second, 30 * time.Second

// keepReloading reloads changed plugins until ctx ends. It polls, because the
// Java assignor sends no reload signal. Reloading during a request would take
// too long, as the plugin must be started and tested.
func keepReloading(ctx context.Context, log *slog.Logger, reload func(context.Context) error) {
	pause, logged := minReloadPause, ""
	for wait.Sleep(ctx, pause) {
		err := reload(ctx)
		if err == nil || ctx.Err() != nil {
			pause, logged = minReloadPause, ""
			continue
		}
		pause = min(2*pause, maxReloadPause) // each attempt may start a process
		if err.Error() != logged {
			logged = err.Error()
			log.Warn("reloading plugins failed; retrying", "error", err)
		}
	}
}

func (s *server) reload(ctx context.Context) error {
	s.forgetLeaders()
	return plugin.ReloadAll(ctx)
}
