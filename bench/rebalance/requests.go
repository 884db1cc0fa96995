package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	requestCycles     = 3
	requestCycleTakes = 40 * time.Second
	stableIntervals   = 4 // heartbeat intervals for which a stable group is watched
	largeGroup        = 50
)

// Requests counts the requests that one KIP-848 group sent.
type Requests struct {
	Client  string  `json:"client"`
	Members int     `json:"members"`
	Stable  Count   `json:"stable"` // a stable group's requests, per member and heartbeat interval
	Joins   []Count `json:"joins"`  // the whole group's requests per join, without regular heartbeats
	Leaves  []Count `json:"leaves"`
	Problem string  `json:"problem,omitempty"`
}

// A Count is a number of requests by kind.
type Count struct {
	Heartbeats float64 `json:"heartbeats"`
	Describes  float64 `json:"describes"`
	Others     float64 `json:"others"` // all other requests, except fetches and commits
}

func countRequests(list []request) (c Count) {
	for _, r := range list {
		switch r.key {
		case kmsg.ConsumerGroupHeartbeat:
			c.Heartbeats++
		case kmsg.ConsumerGroupDescribe:
			c.Describes++
		case kmsg.Fetch, kmsg.OffsetCommit:
		default:
			c.Others++
		}
	}
	return c
}

// countExtra counts requests, excluding regular heartbeats. An early heartbeat
// counts as a fraction of a request. For example, a heartbeat sent after 20% of
// the interval counts as 0.8. This keeps the result independent of when
// counting begins and ends.
func countExtra(list []request) Count {
	c := countRequests(list)
	for _, r := range list {
		if r.key == kmsg.ConsumerGroupHeartbeat {
			c.Heartbeats -= min(1, float64(r.pause)/float64(brokerInterval))
		}
	}
	return c
}

// protocolRequests counts the requests of small and large groups. Java clients
// run only in small groups, because each member needs its own JVM.
func (m *runner) protocolRequests(ctx context.Context, brokers []string, inProcess, java []client, cycles int) {
	small := protocolSettings(m.options.settings)
	small.Every = 250 * time.Millisecond // produce slowly, because all groups run at once
	large := small
	large.Members, large.Partitions = largeGroup, 4*largeGroup
	var experiments []experiment
	add := func(list []client, s settings) {
		for i := range list {
			experiments = append(experiments, experiment{client: &list[i], settings: s})
		}
	}
	add(inProcess, small)
	add(java, small)
	add(inProcess, large)
	results := make([]Requests, len(experiments))
	runExperiments(ctx, brokers, experiments, func(i int, g *stage) error { return results[i].measure(g, cycles) })
	for i := range experiments {
		t, r := &experiments[i], &results[i]
		r.Client, r.Members = t.client.name, t.settings.Members
		if t.err != nil {
			r.Problem = t.err.Error()
		}
	}
	m.report.Requests = results
}

func (r *Requests) measure(g *stage, cycles int) error {
	p, err := startProxy(g.brokers[0])
	if err != nil {
		return err
	}
	g.proxy = p
	if err := g.form(); err != nil {
		return err
	}
	const watched = stableIntervals * brokerInterval
	from := time.Now()
	if err := g.sleep(watched); err != nil {
		return err
	}
	c, n := countRequests(p.during(window{from, from.Add(watched)})), float64(stableIntervals*len(g.members))
	if c.Heartbeats == 0 {
		return errors.New("the members sent no ConsumerGroupHeartbeat through the proxy")
	}
	r.Stable = Count{c.Heartbeats / n, c.Describes / n, c.Others / n}
	if err := g.cycle(cycles); err != nil {
		return err
	}
	for i := 0; i < len(g.windows); i += 2 {
		r.Leaves = append(r.Leaves, countExtra(p.during(g.windows[i])))
		r.Joins = append(r.Joins, countExtra(p.during(g.windows[i+1])))
	}
	return nil
}

func (r *Report) requestTables() []table {
	stable := table{
		title: "Requests of a stable group (KIP-848)",
		note: fmt.Sprintf("Per member and heartbeat interval, counted by a proxy for %d intervals. "+
			"\"Others\" leaves out fetches and commits; it includes metadata refreshes.", stableIntervals),
		head: []string{"client", "members", "heartbeats", "describes", "others"},
	}
	moves := table{
		title: "Requests that one move costs (KIP-848)",
		note: "Of the whole group, median / maximum. Heartbeats are those beyond one per member and interval. " +
			"Each member has four partitions.",
		head: []string{
			"client", "members", "joins and leaves",
			"join: heartbeats", "join: describes", "leave: heartbeats", "leave: describes",
		},
	}
	for i := range r.Requests {
		q := &r.Requests[i]
		members := strconv.Itoa(q.Members)
		if q.Problem != "" {
			stable.add([]string{q.Client, members, none, none, none}, q.Client, q.Problem)
			continue
		}
		cells := []string{q.Client, members}
		for _, n := range []float64{q.Stable.Heartbeats, q.Stable.Describes, q.Stable.Others} {
			cells = append(cells, fmt.Sprintf("%.2f", n))
		}
		stable.rows = append(stable.rows, cells)
		cells = []string{q.Client, members, fmt.Sprintf("%d + %d", len(q.Joins), len(q.Leaves))}
		for _, counts := range [][]Count{q.Joins, q.Leaves} {
			var heartbeats, describes []float64
			for _, c := range counts {
				heartbeats, describes = append(heartbeats, c.Heartbeats), append(describes, c.Describes)
			}
			cells = append(cells, spread(heartbeats), spread(describes))
		}
		moves.rows = append(moves.rows, cells)
	}
	return []table{stable, moves}
}
