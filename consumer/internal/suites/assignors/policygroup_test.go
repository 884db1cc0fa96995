package assignors

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// The members of a [policyGroup], named after their label "tier".
const (
	gold = iota
	plain
)

var tiers = [...]string{gold: "gold", plain: "plain"}

// Rules files that several tests use.
const (
	// evenRules give each member 6 partitions.
	evenRules = "name: p\n"
	// goldRules give the gold member 9 partitions, and the plain member 3.
	goldRules = "name: p\ncapacity: 'member.labels.tier == \"gold\" ? 3 : 1'\n"
	// guardedRules let only the gold member read the second half.
	guardedRules = "name: p\neligible: partition.number < 6 || member.labels.tier == 'gold'\n"
	// typoRules misspell the tier, so that nobody may read the second half.
	typoRules = "name: p\neligible: partition.number < 6 || member.labels.tier == 'glod'\n"
)

// applyTime is long enough for the leader to apply an edit.
const applyTime = 15 * time.Second

// A policyGroup has a gold leader and a plain follower, each with its own rules
// file. They share 12 partitions.
type policyGroup struct {
	t       *testing.T
	cluster *embedded.Cluster
	files   [2]string
	members [2]*member
	log     apitest.Log // the gold member's

	protocol  strategy.Protocol
	configure func(*consumer.Config) // may be nil
}

// startPolicyGroup starts a cooperative group with evenRules.
func startPolicyGroup(t *testing.T, configure func(*consumer.Config)) *policyGroup {
	return startPolicyGroupWith(t, strategy.ProtocolCooperative, configure)
}

// startPolicyGroupWith starts a group with evenRules, and waits until it is
// stable.
func startPolicyGroupWith(t *testing.T, protocol strategy.Protocol, configure func(*consumer.Config)) *policyGroup {
	topics := []embedded.Topic{{Name: "orders", Partitions: 12}, {Name: "audit", Partitions: 2}}
	g := &policyGroup{t: t, cluster: startCluster(t, topics...), protocol: protocol, configure: configure}

	for i := range g.members {
		g.files[i] = filepath.Join(t.TempDir(), "p.yaml")
		g.edit(evenRules, i)
		g.start(i)
		g.members[i].WaitOwned(12 / (i + 1))
	}

	time.Sleep(applyTime)
	return g
}

// start starts a member with its file as that is now.
func (g *policyGroup) start(member int) {
	logger := slog.New(slog.DiscardHandler)
	if member == gold {
		logger = slog.New(slog.NewTextHandler(&g.log, nil))
	}
	file, err := rules.Open(g.files[member], logger)
	if err != nil {
		g.t.Fatal(err)
	}

	cfg := config(g.cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval = 3 * time.Second
	cfg.CommitInterval = time.Hour
	cfg.TopicInterval = time.Hour
	cfg.SessionTimeout = 45 * time.Second
	cfg.Labels = map[string]string{"tier": tiers[member]}
	cfg.Logger = logger
	cfg.Assignors = []strategy.Assignor{file}
	if g.protocol == strategy.ProtocolCooperative {
		cfg.Assignors[0] = strategy.Cooperative(file)
	}
	if g.configure != nil {
		g.configure(&cfg)
	}

	g.members[member] = start(g.t, tiers[member], cfg, nil)
}

// restartWith stops both members, and starts the given ones with other rules.
func (g *policyGroup) restartWith(text string, members ...int) {
	g.members[gold].Closes()
	g.members[plain].Closes()
	g.edit(text, gold, plain)

	for _, i := range members {
		g.start(i)
		time.Sleep(applyTime)
	}
}

// edit replaces the files of some members.
func (g *policyGroup) edit(text string, members ...int) {
	for _, i := range members {
		if err := os.WriteFile(g.files[i]+".new", []byte(text), 0o600); err != nil {
			g.t.Fatal(err)
		}
		if err := os.Rename(g.files[i]+".new", g.files[i]); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *policyGroup) generation() int32 { return g.cluster.Fake().GroupInfo("g").Epoch }

// An outcome is the state of a [policyGroup] after a wait.
type outcome struct {
	goldShare int   // the plain member owns the other partitions
	rounds    int32 // rebalance rounds during the wait
}

// wantAfter waits, and checks the outcome.
func (g *policyGroup) wantAfter(wait time.Duration, want outcome) {
	g.t.Helper()
	before := g.generation()
	time.Sleep(wait)

	goldShare := strategy.Count(g.members[gold].Owned())
	plainShare := strategy.Count(g.members[plain].Owned())
	rounds := g.generation() - before
	if goldShare != want.goldShare || plainShare != 12-want.goldShare || rounds != want.rounds {
		g.t.Fatalf("after %v the members own %d and %d, in %d rounds; want %d and %d, in %d",
			wait, goldShare, plainShare, rounds, want.goldShare, 12-want.goldShare, want.rounds)
	}
}

// wantShare checks how many partitions a member owns.
func (g *policyGroup) wantShare(member, want int) {
	g.t.Helper()
	if got := strategy.Count(g.members[member].Owned()); got != want {
		g.t.Errorf("the %s member owns %d partitions, want %d", tiers[member], got, want)
	}
}

// A policy is the expected [consumer.PolicyStats], with rules in place of their
// versions.
type policy struct {
	loaded  string // the rules behind Version
	decided string // the rules behind Decided
	err     string // a part of Err, or "" for none
}

// wantPolicy checks a member's [consumer.PolicyStats].
func (g *policyGroup) wantPolicy(member int, want policy) {
	g.t.Helper()
	got := *g.members[member].Stats().Policy

	if got.Version != versionOf(want.loaded) || got.Decided != versionOf(want.decided) {
		g.t.Errorf("%s member: Policy.Version, Decided = %q, %q, want %q, %q",
			tiers[member], got.Version, got.Decided, versionOf(want.loaded), versionOf(want.decided))
	}
	if want.err == "" && got.Err != nil {
		g.t.Errorf("%s member: Policy.Err = %v, want nil", tiers[member], got.Err)
	}
	if want.err != "" && !mentions(got.Err, want.err) {
		g.t.Errorf("%s member: Policy.Err = %v, want %q in it", tiers[member], got.Err, want.err)
	}
}

// versionOf returns the version of a rules file, or "" for no file.
func versionOf(text string) string {
	if text == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:12]
}

// rebalancesOf returns the rebalances that a member has finished.
func rebalancesOf(m *member) []consumer.RebalanceEnded {
	return membertest.EventsOf[consumer.RebalanceEnded](m.Member)
}

// wantNothingRevoked checks that a member lost no partition in the rebalances.
func wantNothingRevoked(t *testing.T, rebalances []consumer.RebalanceEnded) {
	t.Helper()
	for _, e := range rebalances {
		if len(e.Removed) > 0 {
			t.Errorf("generation %d: %s gave up %v, want nothing", e.Generation, e.MemberID, e.Removed)
		}
	}
}

// slowPrepare returns an OnPrepare that takes 40 s while slow is set.
func slowPrepare(slow *atomic.Bool) func(context.Context, *callbacks.Preparation) error {
	return func(ctx context.Context, _ *callbacks.Preparation) error {
		if slow.Load() {
			select {
			case <-ctx.Done():
			case <-time.After(40 * time.Second):
			}
		}
		return nil
	}
}
