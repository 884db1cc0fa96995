package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	rolloutName          = "rollout"
	rolloutRevisionsName = "rollout-revisions"

	rolloutMembers    = 12
	rolloutPartitions = 60
	rolloutWarmUp     = 5 * time.Second
	podCloseTimeout   = time.Minute
	probePeriod       = time.Second
)

// A pod configures a member process that reports its readiness and stops on
// SIGTERM.
type pod struct {
	Revision string        `json:"revision"`
	WarmUp   time.Duration `json:"warm_up"`
}

// A Rollout holds the cost of replacing all pods.
type Rollout struct {
	Loads     int     `json:"loads"`      // state loads that began, including discarded ones
	Cold      int     `json:"cold"`       // partitions that were assigned before their state was loaded
	MostOwned int     `json:"most_owned"` // the most partitions that a member owned at once
	Delay     float64 `json:"delay"`      // a record's worst delay after the control reader, in milliseconds
}

// A deployment models a Kubernetes Deployment with the default rolling update.
type deployment struct {
	boot      time.Duration // the mean time from a pod's creation to its process's start
	warmUp    time.Duration
	revisions bool
}

func rolloutScenario(name string, revisions bool) scenario {
	d := deployment{boot: 10 * time.Second, warmUp: rolloutWarmUp, revisions: revisions}
	sc := scenario{name: name, play: d.play, adapt: rolloutSettings, rollout: true}
	if revisions {
		sc.without = franzName
	}
	return compared(1, 80*time.Second, sc)
}

func rolloutSettings(s settings) settings {
	s.Members = rolloutMembers
	s.Partitions = rolloutPartitions
	s.Every = 100 * time.Millisecond
	s.Quiet = s.quiet() + rolloutWarmUp // ownership does not change during a warm-up
	s.Patience = 5 * time.Minute
	return s
}

func (d deployment) pod(revision string) *pod {
	if !d.revisions {
		revision = ""
	}
	return &pod{Revision: revision, WarmUp: d.warmUp}
}

func (d deployment) play(g *stage, run int) error {
	g.outside = true
	g.app.pod = d.pod("old")
	err := g.form()
	if err != nil {
		return err
	}
	g.app.pod = d.pod("new")
	g.journal.takeRollout() // forming the group does not count
	err = g.watch(func() error { return d.roll(g, run) })
	g.rollout = g.journal.takeRollout()
	return err
}

// roll replaces all members, and returns when the old ones have exited. Runs
// with the same number draw the same boot times and order of stops.
func (d deployment) roll(g *stage, run int) error {
	random := rand.New(rand.NewPCG(uint64(run), 1))
	random.Shuffle(len(g.members), func(i, j int) { g.members[i], g.members[j] = g.members[j], g.members[i] })
	replicas := len(g.members)
	old := replicas        // the old pods are the first of g.members
	var starts []time.Time // when each new pod has booted, in order
	var started []string
	var terminating sync.WaitGroup
	err := g.until("all pods are replaced", func() bool {
		ready := g.journal.countReady(started)
		stop, create := reconcile(replicas, old, len(starts), ready)
		for _, a := range g.members[:stop] {
			terminating.Go(func() { g.journal.end(a.leave()) })
		}
		g.members = g.members[stop:]
		old -= stop
		for range create {
			boot := d.boot/2 + time.Duration(random.Int64N(int64(d.boot)))
			starts = append(starts, time.Now().Add(boot))
		}
		slices.SortFunc(starts, time.Time.Compare)
		if n := len(started); n < len(starts) && time.Now().After(starts[n]) {
			started = append(started, fmt.Sprint("new", n))
			g.journal.end(g.start(started[n]))
		}
		return ready == replicas
	})
	terminating.Wait()
	return errors.Join(err, g.journal.err())
}

// reconcile returns how many old pods to stop and new pods to create, given the
// new pods created and ready so far. As in Kubernetes, maxSurge rounds up,
// maxUnavailable rounds down, and terminating pods do not count.
func reconcile(replicas, old, created, ready int) (stop, create int) {
	surge := (replicas + 3) / 4
	unavailable := replicas / 4
	stop = min(old, old+ready-(replicas-unavailable))
	create = min(replicas, replicas+surge-(old-stop)) - created
	return stop, create
}

// worstDelay returns the longest time by which a record's first delivery
// followed the control reader's. It ignores records from before the given time.
func worstDelay(members, control []delivery, from time.Time) time.Duration {
	key := func(d delivery) [2]int64 { return [2]int64{int64(d.partition), d.offset} }
	pending := map[[2]int64]time.Time{}
	for _, d := range control {
		pending[key(d)] = d.at
	}
	var worst time.Duration
	for _, d := range members {
		if at := pending[key(d)]; !at.Before(from) {
			worst = max(worst, d.at.Sub(at))
		}
		delete(pending, key(d))
	}
	return worst
}

func (r *Report) rolloutTable(brokers int) table {
	t := table{
		title: title("a Deployment replaces all pods", brokers),
		note: fmt.Sprintf("%d members, %d partitions, state that loads in %v. Each figure is the worst of the runs.",
			rolloutMembers, rolloutPartitions, rolloutWarmUp),
		head: []string{
			"client", "runs", "state loads per partition", "cold moves", "twice", "lost", "worst delay, s",
			"most partitions on a member",
		},
	}
	for i := range r.Rows {
		row := &r.Rows[i]
		if row.Brokers != brokers || row.Scenario != rolloutName && row.Scenario != rolloutRevisionsName {
			continue
		}
		name := row.Client
		if row.Scenario == rolloutRevisionsName {
			name += " with revisions"
		}
		worst := func(decimals int, of func(*Run) float64) string {
			if len(row.Runs) == 0 {
				return none
			}
			return fmt.Sprintf("%.*f", decimals, slices.Max(row.each(of)))
		}
		t.add([]string{
			name, strconv.Itoa(len(row.Runs)),
			worst(2, func(r *Run) float64 { return float64(r.Rollout.Loads) / rolloutPartitions }),
			worst(0, func(r *Run) float64 { return float64(r.Rollout.Cold) }),
			worst(0, func(r *Run) float64 { return float64(r.Repeated) }),
			worst(0, func(r *Run) float64 { return float64(r.Lost) }),
			worst(1, func(r *Run) float64 { return r.Rollout.Delay / 1e3 }),
			worst(0, func(r *Run) float64 { return float64(r.Rollout.MostOwned) }),
		}, name, row.Problem)
	}
	return t
}
