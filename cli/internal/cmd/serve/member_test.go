package serve

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// echo is an assignor whose user data repeats the last OnAssignment call.
type echo struct {
	odd
	last string
}

func (e *echo) OnAssignment(r strategy.Received)         { e.last = fmt.Sprint(r) }
func (e *echo) UserData(topics []string) ([]byte, error) { return fmt.Append(nil, topics, e.last), nil }

// bySubscription is an assignor whose UserData hook does what the first topic says.
type bySubscription struct{ odd }

func (bySubscription) UserData(topics []string) ([]byte, error) {
	switch topics[0] {
	case "fail":
		return nil, errors.New("no data")
	case "panic":
		panic("no data")
	case "empty":
		return nil, nil
	}
	return []byte(topics[0]), nil
}

func init() {
	strategy.Register("subscribed", strategy.Definition{
		Summary: "has user data", New: func(strategy.Spec) (strategy.Assignor, error) { return bySubscription{}, nil },
	})
	strategy.Register("echo", strategy.Definition{
		Summary: "has hooks", New: func(strategy.Spec) (strategy.Assignor, error) { return &echo{}, nil },
	})
	strategy.Register("rescued", strategy.Definition{
		Summary: "falls back", New: func(strategy.Spec) (strategy.Assignor, error) {
			return strategy.Fallback(struct{ strategy.Assignor }{odd("error")}, sticky.Assignor{}), nil
		},
	})
}

func memberRequest(kind pipe.Kind, conversion string, labels ...string) *pipe.MemberRequest {
	return &pipe.MemberRequest{
		Kind: kind, Timeout: time.Minute, Labels: labels, Capacity: 1, Conversion: conversion,
		Topics: []string{"payments", "orders"},
	}
}

func (p *process) askMember(q *pipe.MemberRequest) *pipe.MemberResponse {
	p.in.Write(q.Encode())
	response, err := pipe.DecodeMemberResponse(p.read())
	if err != nil {
		p.t.Fatal(err)
	}
	return response
}

func TestHooks(t *testing.T) {
	p, q := start(t, "-s", "echo"), memberRequest(pipe.Assigned, "auto")
	q.Group = "g"
	q.Member = "m"
	q.Generation = 7
	q.Partitions = []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{1}}}
	q.UserData, _ = (&protocol.UserData{Assignor: []byte{9}}).AppendBinary(nil)
	p.askMember(q)
	u, _, _ := protocol.DecodeUserData(p.askMember(memberRequest(pipe.Join, "auto", "a=b")).UserData)
	if want := fmt.Sprintf("[orders payments]{g 7 m %v [9]}", q.Partitions); string(u.Assignor) != want {
		t.Errorf("got %q, want %q", u.Assignor, want)
	}
}

func TestJoinKeepsUserData(t *testing.T) {
	p := start(t, "-s", "subscribed")
	join := func(topic string, last []byte) []byte {
		q := memberRequest(pipe.Join, "auto")
		q.Topics = []string{topic}
		q.LastJoin = last
		return p.askMember(q).UserData
	}

	last := join("earlier", nil)
	for topic, want := range map[string]string{"fail": "earlier", "panic": "earlier", "empty": "", "later": "later"} {
		sent, _, _ := protocol.DecodeUserData(join(topic, last))
		if string(sent.Assignor) != want {
			t.Errorf("%s: got %q, want %q", topic, sent.Assignor, want)
		}
	}

	sent, _, _ := protocol.DecodeUserData(join("fail", nil))
	if sent.Assignor != nil {
		t.Errorf("another member got %q, want no data", sent.Assignor)
	}
}

func TestInvalidMembers(t *testing.T) {
	p := start(t, "-s", "sticky")
	for want, q := range map[string]*pipe.MemberRequest{
		"assignkit.labels gold": memberRequest(pipe.Describe, "auto", "gold"),
		"cannot send labels":    memberRequest(pipe.Describe, "auto", "a=b"),
		"allow cannot work":     memberRequest(pipe.Describe, "allow"),
		"auto, allow or refuse": memberRequest(pipe.Describe, "never"),
	} {
		if got := p.askMember(q).Error; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	for _, capacity := range []int32{0, -1, strategy.MaxCapacity + 1} {
		q := memberRequest(pipe.Describe, "auto")
		q.Capacity = capacity
		want := fmt.Sprintf("assignkit.capacity %d: must be from 1", capacity)
		if got := p.askMember(q).Error; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStaticRestart(t *testing.T) {
	p := start(t, "-s", "sticky?cooperative")
	selves := [][]string{{"auto"}, {"auto", "t=gold"}, {"auto", "t=silver"}, {"refuse"}, {"allow", "t=gold"}}
	for i, before := range selves {
		q := request(nil)
		q.Members[1].UserData = p.askMember(memberRequest(pipe.Describe, before[0], before[1:]...)).UserData
		given, allowed := p.ask(q).Members[1].UserData, before[0] == "allow"
		if (len(given) == 0) != allowed {
			t.Errorf("%v got the user data %q", before, given)
		}
		for k, after := range selves {
			restarted := memberRequest(pipe.Assigned, after[0], after[1:]...)
			restarted.UserData = given
			if got := p.askMember(restarted); got.Changed != (i != k || allowed) {
				t.Errorf("from %v to %v: %+v", before, after, got)
			}
		}
	}
}

func TestDegraded(t *testing.T) {
	for _, spec := range []string{"sticky", "odd:error", "rescued", "rescued?cooperative"} {
		if r := start(t, "-s", spec).ask(request(nil)); r.Degraded != (spec != "sticky") {
			t.Errorf("%s: %+v", spec, r)
		}
	}
}

func TestEagerMembersOfACooperativeStrategy(t *testing.T) {
	had := [][]int32{{0, 5, 6, 7, 11, 15}, {1, 2, 8, 12, 14}, {3, 4, 9, 10, 13}, nil}
	q := &pipe.Request{Kind: pipe.Classic, Timeout: time.Minute, Topics: []pipe.Topic{{Name: "t", Partitions: 16}}}
	for i, numbers := range had {
		last := protocol.Previous{Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: numbers}}}
		data, _ := (&protocol.UserData{Previous: &last}).AppendBinary(nil)
		q.Members = append(q.Members, pipe.Member{ID: fmt.Sprint("m", 9-i), Subscribed: []int32{0}, UserData: data})
	}
	p := start(t, "-s", "sticky?cooperative")
	for i, m := range p.expect(q, "[4] [4] [4] [4]", "").Members[:3] {
		if slices.ContainsFunc(m.Partitions[0].Numbers, func(n int32) bool { return !slices.Contains(had[i], n) }) {
			t.Errorf("the member that had %v got %v", had[i], m.Partitions)
		}
	}
	start(t, "-s", "odd:error").expect(q, "[6] [5] [5] [0]", "last resort")
	q.Members[0].Owned = []pipe.Partitions{{Numbers: had[0]}} // this member must revoke its partitions first
	p.expect(q, "[4] [4] [4] [2]", "")
}

func TestReloadBacksOff(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var log strings.Builder
		calls := 0
		keepReloading(ctx, slog.New(slog.NewTextHandler(&log, nil)), func(context.Context) error {
			calls++
			return errors.New("broken")
		})
		if calls != 5 || strings.Count(log.String(), "broken") != 1 {
			t.Errorf("%d calls logged %s", calls, &log)
		}
	})
}

func TestOnlyAJoinHasThePolicyVersion(t *testing.T) {
	p := start(t, "-s", "rules:"+write(t, filepath.Join(t.TempDir(), "p.yaml"), "name: p"))
	version := fmt.Sprintf("%x", sha256.Sum256([]byte("name: p")))[:12]
	for kind, want := range map[pipe.Kind]string{pipe.Join: version, pipe.Describe: ""} {
		u, _, _ := protocol.DecodeUserData(p.askMember(memberRequest(kind, "auto")).UserData)
		if u.Policy != want {
			t.Errorf("for request %d, Policy = %q, want %q", kind, u.Policy, want)
		}
	}
}
