package meter

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Each test's member begins with four partitions, each with 15 records a second
// that take 10 ms. Its utilisation is thus 0.6. Here 130 records a second make
// that 1.3, so the backlog grows by 0.3 s each second.
func TestOverloadIsABacklogAfterOneWindow(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.partitions[0].rate = 85
		_, early := m.run(shortestWindow - 1)
		got, _ := m.run(3)
		if early > 0 || got.backlog < 0.2 || got.Delay == 0 {
			t.Errorf("backlog = %.2f s, then %.2f s with a delay of %.2f s, want 0, then at least 0.2 with a delay",
				early, got.backlog, got.Delay)
		}
		expectNear(t, "the utilisation", got.utilisation, 1.3)
		expectNear(t, "the throughput", got.Throughput, 80) // its average is still rising
	})
}

// The batch is 10 s of work, and 9 s of work arrive during the stall. The meter
// must note most of either as a burst, hence the limit of 8 s. Spread over the
// minute, that work raises the utilisation from 0.6 to at most 0.77. A figure
// above 0.8 would take the disturbance for lasting traffic.
func TestWhatClearsByItselfIsNoBacklog(t *testing.T) {
	for name, disturb := range map[string]func(*member){
		"a batch": func(m *member) { m.partitions[0].produce(1000) },
		"a stall": func(m *member) { m.change(func() { m.stallUntil = time.Now().Add(15 * time.Second) }) },
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(t *testing.T, m *member) {
				disturb(m)
				got, largest := m.run(60)
				if largest > 0 || got.Burst < 8 || got.utilisation > 0.8 {
					t.Errorf("backlog, burst, utilisation = %.2f s, %.2f s, %.2f, want 0, at least 8, at most 0.8",
						largest, got.Burst, got.utilisation)
				}
			})
		})
	}
}

// The assignment explains why the backlog is cleared, so it says nothing about
// the traffic.
func TestABacklogThatCameWithAPartitionIsNoBurst(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.add(0, 10*time.Millisecond).produce(1000)
		// The 10 s of work shrink by 0.4 s each second, so over half is left
		// after the first window.
		got, largest := m.run(40)
		if got.Burst > 0 || largest < 5 {
			t.Errorf("burst, backlog = %.2f s, %.2f s, want 0 and at least 5", got.Burst, largest)
		}
	})
}

func TestPostponedRecordsAreNoBacklog(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		p := m.partitions[0]
		p.end += 5000
		p.account.Postponed(time.Second)
		m.run(2)
		p.rate = 85 // the handler is too busy to reach the records that are not due
		got, _ := m.run(20)
		expectNear(t, "the backlog", got.backlog, 0.3*(20-shortestWindow+1))
	})
}

func TestHeldUpRecordsAreNoBacklogButAFailure(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.partitions[0].paused = true
		early, _ := m.run(blockedAfter - 1)
		got, largest := m.run(5)
		if early.Failing || !got.Failing || largest > 0 {
			t.Errorf("failing is %v and then %v, with a backlog of %.2f s", early.Failing, got.Failing, largest)
		}
		expectNear(t, "the utilisation", got.utilisation, 0.45) // of the other three partitions
	})
}

// A producer that writes each second can be in phase with the readings.
func TestARecordOnItsWayIsNotHeldUp(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		m := New(Options{})
		a := m.NewAccount()
		for end := range int64(2 * blockedAfter) {
			time.Sleep(1010 * time.Millisecond)
			if m.Update([]Reading{{Account: a, End: end + 1, Lag: 1}})[0].Failing {
				t.Fatalf("failing after %d s, want no failure", end)
			}
		}
	})
}

func TestAStuckCallIsAFailureAndNoHotPartition(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.change(func() { m.stallUntil = time.Now().Add(5 * time.Minute) })
		for _, seconds := range []int{stuckAfter + 1, 280} {
			got, _ := m.run(seconds)
			if !got.Failing || got.TooHot {
				t.Errorf("after %d s more: %+v", seconds, got)
			}
		}
	})
}

func TestFailingCalls(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.change(func() { m.partitions[1].fails = true })
		failing, _ := m.run(15)
		m.change(func() { m.partitions[1].fails = false })
		recovered, _ := m.run(15)
		if !failing.Failing || recovered.Failing {
			t.Errorf("failing is %v, and %v after the recovery", failing.Failing, recovered.Failing)
		}
	})
}

func TestAMovedPartitionSettlesBeforeItIsJudged(t *testing.T) {
	for name, c := range map[string]struct {
		inherited float64
		after     int
	}{"cold": {0.01, settleTime}, "as costly as it was": {0.05, shortestWindow - 1}} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(t *testing.T, m *member) {
				m.add(20, 50*time.Millisecond).account.Inherit(c.inherited)
				_, early := m.run(c.after - 1)
				got, _ := m.run(5)
				if early > 0 || got.backlog == 0 {
					t.Errorf("the backlog is %.2f s while it settles, and then %.2f s", early, got.backlog)
				}
			})
		})
	}
}

func TestSlowMemberOrCostlyPartition(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.change(func() { m.partitions[0].cost *= 3 })
		got, _ := m.run(10)
		expectNear(t, "the slowdown", got.Slowdown, 1)
		expectNear(t, "the cost", got.Cost, 0.03)
	})
	withMember(t, func(t *testing.T, m *member) {
		m.change(func() { m.slowness = 3 })
		got, _ := m.run(10)
		expectNear(t, "the slowdown", got.Slowdown, 2.8)
		expectNear(t, "the utilisation", got.utilisation, 1.8)
		got, _ = m.run(30)
		expectNear(t, "the slowdown of a member that stays behind", got.Slowdown, 2.8)
		m.change(func() { m.slowness = 1 })
		got, _ = m.run(130)
		expectNear(t, "the slowdown after the recovery", got.Slowdown, 1)
	})
}

func TestEveryEstimateForgets(t *testing.T) {
	for name, c := range map[string]struct {
		disturb func(*member)
		cost    float64
	}{
		"a hang":             {func(m *member) { m.stallUntil = time.Now().Add(30 * time.Second) }, 0.01},
		"a batch":            {func(m *member) { m.partitions[0].produce(2000) }, 0.01},
		"a lasting slowdown": {func(m *member) { m.slowness = 1.5 }, 0.015},
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(t *testing.T, m *member) {
				m.change(func() { c.disturb(m) })
				got, _ := m.run(330)
				expectNear(t, "the cost", got.Cost, c.cost)
				expectNear(t, "the arrivals", got.Arrivals, 15)
				expectNear(t, "the slowdown", got.Slowdown, 1)
				if got.Slots != 1 || got.Burst > 0 || got.Delay > 0 || got.backlog > 0 || got.Failing {
					t.Errorf("%+v", got)
				}
			})
		})
	}
}

func TestAverageReachesBackWhileSamplesAgree(t *testing.T) {
	for _, c := range []struct{ older, want float64 }{{90, steadyWindow}, {50, shortestWindow}} {
		var h history
		for range memory {
			h.add(c.older, 1)
		}
		for range shortestWindow {
			h.add(100, 1)
		}
		got := h.average(shortestWindow, arrivalVariance)
		if got.units != c.want {
			t.Errorf("from %v to 100 records a second: the average covers %v s, want %v", c.older, got.units, c.want)
		}
	}
}

func TestMarksAreTrustedAgain(t *testing.T) {
	var m Marks
	m.Omitted()
	for received := range int64(trustAfter) {
		if !m.Late() {
			t.Fatalf("trusted after %d marks", received)
		}
		m.Marked(received + 1)
	}
	if m.Late() {
		t.Error("not trusted again")
	}
	for _, c := range []struct {
		received int64
		regular  bool
	}{{20, false}, {30, true}, {37, false}} {
		if got := m.Marked(c.received); got != c.regular {
			t.Errorf("the mark of record %d is regular: %v", c.received, got)
		}
	}
}
