//go:build unix

package suite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// zoned admits the members of the zone that its script names as the fault. It
// passes the self-test, whose members have no labels.
type zoned struct {
	fakeScripted
	notices atomic.Int32
}

func (z *zoned) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return sticky.Assignor{Within: z}.Assign(ctx, g)
}

func (z *zoned) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	switch {
	case len(t.Group.Members[0].Labels) == 0:
		return strategy.Constraints{}, nil
	case z.fault == "crash":
		z.process.Exit("exit status 4")
	case z.fault == "hang":
		z.process.Hang()

	}
	eligible := func(m, _ int) bool { return t.Group.Members[m].Labels["zone"] == z.fault }
	return strategy.Constraints{Eligible: eligible}, nil
}

func (z *zoned) OnAssignment(strategy.Received) { z.notices.Add(1) }

func (z *zoned) UserData([]string) ([]byte, error) {
	return fmt.Appendf(nil, "%s after %d", z.fault, z.notices.Load()), nil
}

// A watchedHost is a member with dry runs. Its plugin and its fallback's rules
// at first admit the zone pci.
type watchedHost struct {
	t       *testing.T
	cfg     plugin.Config
	rules   string
	catalog *plugin.Catalog
	plugin  *plugin.Assignor
	system  *plugintest.FakeSystem
	chain   *describe.Chain
	watch   *edit.Watch
	stop    func()
	asked   atomic.Int32 // for rebalances

	userData sync.Map // what each member last joined with
}

func watched(t *testing.T, name string, story func(*watchedHost)) {
	t.Run(name, func(t *testing.T) { tune.Bubble(t, func(t *testing.T) { story(newWatchedHost(t)) }) })
}

func newWatchedHost(t *testing.T) *watchedHost {
	h := &watchedHost{t: t, cfg: testConfig(t, plugintest.Folder(t)), rules: filepath.Join(t.TempDir(), "p.yaml")}
	h.lock("1", "pci")
	h.editFallback("pci")
	h.catalog = open(t, h.cfg)
	h.plugin = load(t, h.catalog, "p")
	h.system = useFakes(t, h.plugin, func(p *plugintest.FakeProcess) strategy.Assignor {
		return &zoned{fakeScripted: followsScript(p).(fakeScripted)}
	})

	log := slog.New(slog.DiscardHandler)
	file, err := rules.Open(h.rules, log)
	h.must(err)
	fallback := strategy.Fallback(h.plugin, file)
	fallback.Logger = log
	h.chain = describe.Assignor(fallback)

	h.watch = edit.NewWatch(h.chain, 10*time.Second, func() *slog.Logger { return log })
	h.watch.Describe = func(context.Context) (*edit.Description, error) {
		all := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2, 3}}}
		return &edit.Description{Group: h.group(), Assigned: all}, nil
	}

	ctx, stop := context.WithCancel(t.Context())
	h.stop = stop
	go h.watch.Run(ctx)
	time.Sleep(time.Second)
	return h
}

func (h *watchedHost) group() *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 4}}}
	for _, zone := range []string{"pci", "web"} {
		m := strategy.Member{ID: zone, Topics: []string{"t"}, Labels: map[string]string{"zone": zone}}
		if data, ok := h.userData.Load(zone); ok {
			m.UserData = data.([]byte)
		}
		g.Members = append(g.Members, m)
	}
	return g
}

func (h *watchedHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *watchedHost) lock(version, zone string) {
	entry := script{version: version, fault: zone}.put(h.t, h.cfg.Folders[0], "p")
	entry.UserData, entry.OnAssignment = true, true
	relock(h.t, h.cfg, &plugin.Lock{Plugins: []plugin.Locked{entry}})
}

func (h *watchedHost) upgrade(version, zone string, wait time.Duration) {
	h.lock(version, zone)
	h.must(h.catalog.Reload(h.t.Context()))
	time.Sleep(wait)
}

func (h *watchedHost) withdraw() {
	relock(h.t, h.cfg, &plugin.Lock{})
	if err := h.catalog.Reload(h.t.Context()); !errors.Is(err, plugin.ErrNotLocked) {
		h.t.Fatalf("Reload = %v, want ErrNotLocked", err)
	}
}

func (h *watchedHost) editFallback(zone string) {
	plugintest.Write(h.t, h.rules, "name: p\neligible: member.labels.zone == '"+zone+"'\n", 0o600)
	time.Sleep(time.Minute)
}

// wantRound leads a rebalance, and checks the owner of all partitions.
func (h *watchedHost) wantRound(owner string, failures int) {
	h.t.Helper()
	h.watch.Joining()
	next := &round.Round{Assignor: h.chain, Group: h.group()}
	h.watch.Prepare(h.t.Context(), next)
	d, err := next.Decide(h.t.Context())
	h.must(err)

	h.asked.Store(0)
	h.watch.Assigned(&edit.Lead{
		Decision:  d,
		Next:      func(context.Context) *round.Round { return &round.Round{Group: d.Next(h.group().Members)} },
		Rebalance: func(string) { h.asked.Add(1) },
	})

	if d.Assignment.Count(owner) != 4 || len(d.Failures) != failures {
		h.t.Fatalf("got %v after the failures %v, want all for %s after %d",
			d.Assignment.Members, d.Failures, owner, failures)
	}
}

func (h *watchedHost) wantStatus(rebalances bool, failure string) {
	h.t.Helper()
	if got := h.asked.Load() > 0; got != rebalances {
		h.t.Errorf("asked for a rebalance = %t, want %t", got, rebalances)
	}
	if err := h.watch.Status().Err; (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
		h.t.Errorf("the policy's error is %v, want %q", err, failure)
	}
}

func (h *watchedHost) wantAtMost(versions int) {
	h.t.Helper()
	processes := h.system.Running()
	copies, _ := filepath.Glob(filepath.Join(h.cfg.Private, "*", "*", pluginfile.FilePrefix+"p"))
	if processes > len(copies) || len(copies) > versions {
		h.t.Fatalf("%d processes and %d copies, want at most %d, each with a copy", processes, len(copies), versions)
	}
}

// No member is in the zone pcl, so a version that admits only that zone would
// leave every partition unassigned.
func TestRejectedUpgradeNeverDecides(t *testing.T) {
	for fault, failure := range map[string]string{"pcl": "would leave", "crash": "it fails", "hang": "it fails"} {
		for _, wait := range []time.Duration{0, time.Minute} {
			for _, role := range []string{"leader", "follower"} {
				watched(t, fmt.Sprint(fault, "/", wait, "/", role), func(h *watchedHost) {
					h.wantRound("pci", 0)
					if role == "follower" {
						h.watch.Assigned(nil)
					}

					h.upgrade("2", fault, wait)

					h.wantRound("pci", 0)

					// The kept version restarts from its own copy.
					h.system.All()[0].Exit("signal: killed")
					time.Sleep(time.Minute)
					h.wantStatus(false, failure)
					h.wantRound("pci", 0)

					h.upgrade("3", "web", time.Minute)
					h.wantStatus(true, "")
					h.wantRound("web", 0)
					h.wantAtMost(1)
				})
			}
		}
	}
}

func TestKeptVersion(t *testing.T) {
	watched(t, "gets the hooks, and has its state", func(h *watchedHost) {
		steps := []struct{ zone, want string }{
			{zone: "pci", want: "pci after 1"},
			{zone: "pcl", want: "pci after 2"}, // rejected, so the kept version counts on
			{zone: "web", want: "web after 1"},
		}

		for _, step := range steps {
			h.upgrade("1", step.zone, time.Minute)
			h.plugin.OnAssignment(strategy.Received{})
			if got, err := h.plugin.UserData(nil); string(got) != step.want {
				h.t.Errorf("UserData after an upgrade to %s = %q, %v, want %q", step.zone, got, err, step.want)
			}
		}
	})

	watched(t, "does not serve a host without dry runs", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.upgrade("2", "pcl", time.Minute)
		other := load(h.t, h.catalog, "p")
		defer func() { h.must(other.Close()) }()

		a, err := other.Assign(h.t.Context(), h.group())
		h.must(err)

		if data, _ := other.UserData(nil); len(a.Unassigned) != 4 || string(data) != "pcl after 0" {
			h.t.Errorf("got %+v and the user data %q, want those of the latest version", a, data)
		}
	})

	watched(t, "ends with its host", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.upgrade("2", "pcl", time.Minute)

		h.stop()
		h.wantAtMost(1)
	})

	watched(t, "ends when it is withdrawn", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.upgrade("2", "pcl", time.Minute)

		h.withdraw()
		h.wantAtMost(0)

		h.upgrade("3", "crash", time.Minute)
		h.wantRound("pci", 1)
		if got := h.watch.Reported(); !strings.HasPrefix(got, "3@") {
			h.t.Errorf("the member reports %s, want version 3", got)
		}
	})

	for fault, failure := range map[string]string{"pcl": "would leave", "crash": "it fails", "web": ""} {
		watched(t, "its successor is still judged/"+fault, func(h *watchedHost) {
			h.withdraw()
			h.wantRound("pci", 1)
			h.upgrade("2", fault, time.Minute)
			h.wantStatus(failure == "", failure)
		})
	}

	watched(t, "its withdrawal starts no rebalance", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.editFallback("web")

		h.withdraw()
		time.Sleep(time.Minute)
		h.wantStatus(false, "lock")
		h.wantRound("web", 1)
	})

	watched(t, "must have run", func(h *watchedHost) {
		h.lock("2", "web")
		h.wantRound("web", 0)
	})
}

func TestFallbackIsJudgedApart(t *testing.T) {
	watched(t, "rejected fallback", func(h *watchedHost) {
		h.wantRound("pci", 0)

		h.editFallback("pcl")
		h.wantStatus(false, "the fallback")

		h.upgrade("2", "web", time.Minute)
		h.wantStatus(true, "the fallback")
		h.wantRound("web", 0)

		time.Sleep(time.Minute)
		h.wantStatus(false, "the fallback")

		h.withdraw()
		h.wantRound("pci", 1)
	})

	watched(t, "rejected plugin", func(h *watchedHost) {
		h.wantRound("pci", 0)

		h.upgrade("2", "crash", time.Minute)
		h.editFallback("web")
		h.wantStatus(false, "it fails")

		h.withdraw()
		h.wantRound("web", 1)
	})

	watched(t, "while it decides", func(h *watchedHost) {
		h.upgrade("2", "crash", time.Minute)
		h.wantRound("pci", 1)

		h.editFallback("web")
		h.wantStatus(true, "")
		h.wantRound("web", 1)
	})
}

// Few versions are drawn, so many upgrades are rollbacks.
func TestSeededUpgradesLeaveNothing(t *testing.T) {
	watched(t, "150 upgrades", func(h *watchedHost) {
		random := rand.New(rand.NewPCG(1, 2))
		owner := "pci"
		h.wantRound(owner, 0)

		for range 150 {
			zone := []string{"pci", "web", "pcl", "crash"}[random.IntN(4)]
			if random.IntN(3) == 0 {
				h.watch.Assigned(nil)
			}
			h.upgrade(strconv.Itoa(random.IntN(3)), zone, time.Duration(random.IntN(3))*time.Second)

			versions := 2
			if zone == "pci" || zone == "web" {
				owner, versions = zone, 1
			}
			h.wantRound(owner, 0)
			h.wantAtMost(versions)
		}
	})
}
