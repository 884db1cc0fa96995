package host_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func parseRules(t *testing.T, text string) *rules.Assignor {
	t.Helper()
	policy, err := rules.Parse("rules.yaml", []byte("name: test\n"+text))
	if err != nil {
		t.Fatalf("Parse(%q) = %v, want no error", text, err)
	}
	return policy
}

// measuring returns the options of a member that has a collector.
func measuring(measure ...strategy.Signal) host.Options {
	options := quiet
	options.Signals = &strategy.Signals{
		Measure: measure, Interval: time.Second, Timeout: time.Second, MaxAge: 2 * time.Second, HoldDown: time.Hour,
	}
	return options
}

// ofTopics returns a signal whose source lists only the named topics.
func ofTopics(name string, listed ...string) strategy.Signal {
	partitions := func(_ context.Context, topics []strategy.Topic) (map[string][]float64, error) {
		values := map[string][]float64{}
		for _, topic := range topics {
			if slices.Contains(listed, topic.Name) {
				values[topic.Name] = make([]float64, topic.Partitions)
			}
		}
		return values, nil
	}
	return strategy.Signal{Name: name, Partitions: partitions}
}

func TestMemberRefusesRulesThatNeedASignalWithoutASource(t *testing.T) {
	for text, signal := range map[string]string{
		"spread: partition.active":                                             "active",
		"spread: partition.signals.size > 1":                                   "size",
		"eligible: partition.signals.size == 0":                                "size",
		`eligible: partition.signals.size == 0 || member.labels.tier == "big"`: "size",
		"eligible: (partition.signals.other ?? 0) < partition.signals.size":    "size",
		"eligible: let size = partition.signals.size; size == 0":               "size",
		"together: partition.signals.size":                                     "size",
		"limit: member.signals.size":                                           "size",
	} {
		policy := parseRules(t, text)
		for _, a := range []strategy.Assignor{
			policy, strategy.Cooperative(policy), strategy.Fallback(sticky.Assignor{}, policy),
			sticky.Assignor{Within: policy},
		} {
			_, err := host.NewBlocking(measuring(), a)

			if got := fmt.Sprint(err); !strings.Contains(got, signal) || !strings.Contains(got, "Signals.Measure") {
				t.Errorf("NewBlocking(%T, %s) = %v, want an error that names %s and the fix", a, text, err, signal)
			}
		}

		if _, err := host.NewBlocking(measuring(ofTopics(signal)), policy); err != nil {
			t.Errorf("NewBlocking(%s) with a source = %v, want no error", text, err)
		}
		if _, err := host.NewBlocking(quiet, policy); err != nil {
			t.Errorf("NewBlocking(%s) in a client that measures nothing = %v, want no error", text, err)
		}
	}
}

// supplying is a wrapper that would add signals of its own to the group.
type supplying struct {
	strategy.Assignor
	strategy.ConstraintsFunc
}

func (s supplying) Unwrap() strategy.Assignor { return s.Assignor }

func TestMemberAcceptsPoliciesThatCanDoWithoutASource(t *testing.T) {
	assignors := map[string]strategy.Assignor{
		"a declaration in Go": strategy.WithSignals(sticky.Assignor{}, "size"),
		"a wrapper":           supplying{Assignor: parseRules(t, "eligible: partition.signals.size == 0")},
	}
	for _, text := range []string{
		"spread: partition.active ?? true",
		"spread: partition.rate > 1",
		`spread: partition.topic == "traces" && partition.active`,
		"eligible: partition.active",
		"eligible: partition.lag < 10",
		"eligible: (partition.signals.size ?? 0) == 0",
		"eligible: (partition.lag ?? partition.signals.size) == 0",
		"eligible: let size = partition.signals.size; (size ?? 0) == 0",
		`eligible: number(partition.signals, "size", 0) == 0`,
		"eligible: partition.signals.size == nil || partition.signals.size == 0",
		`eligible: partition.topic != "orders" or partition.signals.size == 0`,
		`eligible: 'group.name == "billing" ? partition.signals.size == 0 : true'`,
		"eligible: all(partition.racks, partition.signals.size == 0)",
		"weight: partition.signals.size",
		"capacity: member.signals.size",
	} {
		assignors[text] = parseRules(t, text)
	}

	for name, a := range assignors {
		if _, err := host.NewBlocking(measuring(), a); err != nil {
			t.Errorf("NewBlocking(%s) = %v, want no error", name, err)
		}
	}
}

// optional declares a default for the signal size.
type optional struct{ sticky.Assignor }

func (optional) Inputs() []string { return []string{strategy.InputOptional + "signal size"} }

// The sources list the topic t, but neither the topic u nor any member.
func TestLeftOutValuesFailOnlyIfThePolicyLacksThem(t *testing.T) {
	noMembers := func(context.Context, []strategy.Member) (map[string]float64, error) {
		return map[string]float64{}, nil
	}
	sources := []strategy.Signal{ofTopics("size", "t"), ofTopics("active", "t"), {Name: "cpu", Members: noMembers}}
	for name, c := range map[string]struct {
		assignor strategy.Assignor // the default has the name as its rules
		want     string
	}{
		"eligible: partition.signals.size == 0":                            {want: "size"},
		"eligible: (partition.signals.size ?? 0) == 0":                     {},
		`eligible: partition.topic != "t" || partition.signals.size == 0`:  {},
		`eligible: partition.topic != "u" || partition.signals.size == 0`:  {want: "size"},
		`eligible: group.name != "g" || partition.signals.size == 0`:       {want: "size"},
		"eligible: (partition.signals.size ?? 0) < member.signals.cpu":     {want: "cpu"},
		"eligible: partition.active":                                       {},
		"together: partition.signals.size":                                 {want: "size"},
		"limit: member.signals.cpu":                                        {want: "cpu"},
		"limit: member.signals.cpu ?? 9":                                   {},
		"spread: partition.active":                                         {want: "active"},
		"spread: partition.active ?? true":                                 {},
		`spread: partition.topic == "t" && partition.active`:               {},
		"weight: partition.signals.size":                                   {want: "size"},
		`weight: number(partition.signals, "size", 1)`:                     {},
		"weight: partition.signals.size\neligible: partition.topic != 'u'": {},
		"prefer: partition.signals.size":                                   {want: "size"},
		"capacity: member.signals.cpu":                                     {want: "cpu"},
		"capacity: member.signals.cpu ?? 1":                                {},

		"in Go":                 {assignor: strategy.WithSignals(sticky.Assignor{}, "size"), want: "size"},
		"in Go, with a default": {assignor: strategy.WithSignals(optional{}, "size")},
	} {
		tune.Bubble(t, func(t *testing.T) {
			if c.assignor == nil {
				c.assignor = parseRules(t, name)
			}
			h, err := newHost(strategy.Cooperative(c.assignor), measuring(sources...))
			if err != nil {
				t.Fatalf("%s: NewBlocking() = %v, want no error", name, err)
			}
			defer h.Member.Stop()
			h.Member.Attach(host.Client{Rebalance: func(int32, rejoin.Cause, string) {}})
			join := h.Decode([]protocol.JoinMember{member("a", h.JoinData(host.Joining{}), "t", "u")})
			topics := []strategy.Topic{{Name: "t", Partitions: 2}, {Name: "u", Partitions: 2}}

			_, err = h.Lead(t.Context(), request(join, topics...))
			synctest.Wait()

			if got := strings.Join(h.Member.Collector().Failing(), " "); err != nil || got != c.want {
				t.Errorf("%s: Failing() = %q (%v), want %q", name, got, err, c.want)
			}
		})
	}
}

// In the second round, the revoked partitions have no owner. The assignor alone
// could then give one member those of several old owners.
func TestCooperativeScaleOutGathersNoUnknownClass(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		unknown := sticky.ClassFunc(func(*strategy.Topic) []float64 { return nil })
		h, err := newHost(strategy.Cooperative(sticky.Assignor{Spread: unknown}), host.Options{Logger: quiet.Logger})
		if err != nil {
			t.Fatalf("NewBlocking() = %v, want no error", err)
		}
		before := rapid.SliceOfN(rapid.IntRange(0, 2), 1, 30).Draw(t, "owners")
		owned := make([][]int32, rapid.IntRange(4, 8).Draw(t, "members"))
		for partition, m := range before {
			owned[m] = append(owned[m], int32(partition))
		}

		for generation := range int32(2) {
			var members []protocol.JoinMember
			for m := range owned {
				joining := member(strconv.Itoa(m), nil, "t")
				joining.Decoded.Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: owned[m]}}
				joining.Decoded.Generation = generation
				members = append(members, joining)
			}
			topic := strategy.Topic{Name: "t", Partitions: int32(len(before))}
			r, err := h.Lead(t.Context(), request(h.Decode(members), topic))
			if err != nil || len(r.Problems) > 0 || generation == 1 && r.Assignment.Withholds() {
				t.Fatalf("Lead() = %+v, %v, want no problem, and no third round", r, err)
			}
			for m := range owned {
				owned[m] = nil
				for _, list := range r.Assignment.Members[strconv.Itoa(m)] {
					owned[m] = list.Partitions
				}
			}
		}

		for m, partitions := range owned {
			if slices.ContainsFunc(partitions, func(p int32) bool { return before[p] != before[partitions[0]] }) {
				t.Errorf("member %d got %v, want partitions of one old owner", m, partitions)
			}
		}
	})
}

func TestMemberRejectsAnEditThatNeedsASignalWithoutASource(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rules.yaml")
	write := func(text string) {
		if err := os.WriteFile(path, []byte("name: test\n"+text), 0o600); err != nil {
			t.Fatalf("WriteFile() = %v, want no error", err)
		}
	}
	tune.Bubble(t, func(t *testing.T) {
		write("spread: partition.number < 8")
		policy, err := rules.Open(path, quiet.Logger)
		if err != nil {
			t.Fatalf("Open() = %v, want no error", err)
		}
		h, _ := newHost(policy, measuring())
		defer h.Member.Stop()
		h.Member.Attach(host.Client{Rebalance: func(int32, rejoin.Cause, string) {}})
		before := assign(t, h).Version

		write("spread: partition.active")
		time.Sleep(time.Minute)

		if got := assign(t, h); got.Version != before || got.AwaitsSignal() {
			t.Errorf("got the policy %s, want the earlier one, %s", got.Version, before)
		}
	})
}
