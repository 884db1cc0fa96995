package franzbalancer_test

import (
	"context"
	"log/slog"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestOtherPackagesDoNotLinkFranzGo(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(),
		"go", "list", "-deps", "../consumer", "../strategy", "../strategies/standard").Output()
	deps := strings.Fields(string(out))
	if err != nil || !slices.Contains(deps, "github.com/IBM/sarama") {
		t.Fatalf("go list: %v: %s", err, out)
	}
	if slices.Contains(deps, "github.com/twmb/franz-go/pkg/kgo") {
		t.Error("consumer, strategy or an assignor imports kgo")
	}
}

func TestInvalidOptions(t *testing.T) {
	cooperative := strategy.Cooperative(sticky.Assignor{})
	for want, test := range map[string]struct {
		a strategy.Assignor
		o franzbalancer.Options
	}{
		"assignor is nil": {},
		`label ""`:        {cooperative, franzbalancer.Options{Labels: map[string]string{"": "x"}}},
		"capacity -1":     {cooperative, franzbalancer.Options{Capacity: -1}},
		"timeout -1s":     {cooperative, franzbalancer.Options{Timeout: -time.Second}},
		`"sticky"`:        {sticky.Assignor{}, franzbalancer.Options{Capacity: 2}},
	} {
		if b, err := franzbalancer.New(test.a, test.o); b != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}

func ofT(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

func joining(t *testing.T, id string, u protocol.UserData, owned ...int32) kmsg.JoinGroupResponseMember {
	t.Helper()
	s := protocol.Subscription{Version: protocol.Newest, Topics: []string{"t"}, Owned: ofT(owned...), Generation: 1}
	var err error
	s.UserData, err = u.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	data, err := s.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	return kmsg.JoinGroupResponseMember{MemberID: id, ProtocolMetadata: data}
}

// lead runs a balancer as group leader, and returns its assignment of the three
// partitions of topic "t".
func lead(
	t *testing.T, a strategy.Assignor, o franzbalancer.Options, members ...kmsg.JoinGroupResponseMember,
) map[string]protocol.Assignment {
	t.Helper()
	b, err := franzbalancer.New(a, o)
	if err != nil {
		t.Fatal(err)
	}
	mb, _, err := b.MemberBalancer(members)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := mb.(kgo.GroupMemberBalancerOrError).BalanceOrError(map[string]int32{"t": 3})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]protocol.Assignment{}
	for _, m := range plan.IntoSyncAssignment() {
		got[m.MemberID], err = protocol.DecodeAssignment(m.MemberAssignment)
		if err != nil {
			t.Fatal(err)
		}
	}
	return got
}

func TestLeaderServesOurConsumer(t *testing.T) {
	labelled := protocol.UserData{Labels: map[string]string{"tier": "gold"}, Expecting: ofT(2)}
	warm := protocol.Preparation{Known: true, Enabled: true, Done: ofT(0)}
	static := joining(t, "static", labelled)
	static.InstanceID = new("i")
	got := lead(t, strategy.Cooperative(sticky.Assignor{}), franzbalancer.Options{Logger: quiet}, static,
		joining(t, "refusing", protocol.UserData{Conversion: protocol.ConversionRefused}),
		joining(t, "warm", protocol.UserData{Preparation: warm}),
		joining(t, "draining", protocol.UserData{Draining: true}),
		kmsg.JoinGroupResponseMember{MemberID: "malformed", ProtocolMetadata: []byte{0, 3, 1}},
	)
	for id, want := range map[string][]strategy.TopicPartitions{
		"static": ofT(2), "refusing": ofT(1), "warm": ofT(0), "draining": nil, "malformed": nil,
	} {
		if a, ok := got[id]; !ok || !slices.EqualFunc(a.Partitions, want, strategy.TopicPartitions.Equal) {
			t.Errorf("%s got %v, want %v", id, a.Partitions, want)
		}
	}
	u, _, _ := protocol.DecodeUserData(got["static"].UserData)
	if u.Checksum != protocol.Checksum([]string{"t"}, "", &labelled) {
		t.Errorf("the static member got %+v, without its checksum", u)
	}
	if len(got["refusing"].UserData) == 0 || got["warm"].UserData != nil {
		t.Errorf("only user data blocks conversion, but members got %+v", got)
	}
}

func TestNewRefusesRulesThatNeedASignalWithoutASource(t *testing.T) {
	policy, err := rules.New(rules.Config{Name: "active", Spread: "partition.active"})
	if err != nil {
		t.Fatalf("rules.New() = %v, want no error", err)
	}

	_, err = franzbalancer.New(policy, franzbalancer.Options{})

	if want := "needs the signal active"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("New() = %v, want an error with %q", err, want)
	}
}

// hanging is an assignor whose methods block until its channel is closed.
type hanging chan struct{}

func (hanging) Name() string                        { return "hanging" }
func (h hanging) UserData([]string) ([]byte, error) { <-h; return nil, nil }
func (h hanging) OnAssignment(strategy.Received)    { <-h }

func (h hanging) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	<-h
	return strategy.Assignment{}, nil
}

func TestTimeout(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := make(hanging)
		defer close(a)
		var log strings.Builder
		var report franzbalancer.Report
		o := franzbalancer.Options{
			Capacity: 2, Timeout: time.Second, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			OnReport: func(r franzbalancer.Report) { report = r },
		}
		got := lead(t, strategy.Fallback(a, a), o, joining(t, "m", protocol.UserData{}))
		if !reflect.DeepEqual(got["m"].Partitions, ofT(0, 1, 2)) {
			t.Errorf("got %v", got)
		}
		if f := report.Failures; len(f) != 2 || f[0].Cause != strategy.CauseDeadline || report.Took != time.Second {
			t.Errorf("reported %+v", report)
		}

		b, _ := franzbalancer.New(a, o)
		s, err := protocol.DecodeSubscription(b.JoinGroupMetadata([]string{"t"}, nil, -1))
		if u, _, _ := protocol.DecodeUserData(s.UserData); err != nil || u.Capacity != 2 {
			t.Errorf("joins with %+v, %v", u, err)
		}
		if _, err := b.ParseSyncAssignment(nil); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		for _, want := range []string{"cause=deadline", "fallbacks=2", "hook=UserData"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("%s is not in the log:\n%s", want, &log)
			}
		}
	})
}
