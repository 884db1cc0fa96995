//go:build kafka

package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// testLag covers lag problems that take a minute of traffic to detect. It also
// checks that similar but healthy groups are not reported.
func (s *suite) testLag(t *testing.T) {
	for _, topic := range []string{"flow", "quiet", "marked"} {
		s.outside.Create(t, topic, 1)
	}
	s.outside.Produce(t, "quiet", 0, slices.Repeat([]string{"x"}, 20)...)
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.Addrs()...), kgo.TransactionalID("marker"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	producer.BeginTransaction()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "marked"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	groups, members := []string{"manual", "dead", "typo"}, map[string]*kgo.Client{}
	for group, topic := range map[string]string{
		"slow": "flow", "fast": "flow", "silent": "flow", "paused": "quiet", "marked": "marked",
	} {
		members[group] = s.franz(t, group, "app", kgo.ConsumeTopics(topic))
		members[group+"-848"] = s.franz(t, group+"-848", "app", kgo.ConsumeTopics(topic), kgo.ServerSideBalancer())
		groups = append(groups, group, group+"-848")
	}
	for group := range members {
		if d := s.settled(t, group, 1); (d.Type == "consumer") != strings.HasSuffix(group, "-848") {
			t.Fatalf("%s is of type %s", group, d.Type)
		}
	}
	typo := s.beater(t, "typo", "typo")
	typo.topics = []string{"nosuch"}
	ctx, stop := context.WithCancel(t.Context())
	commit := func(group, topic string, offset int64) {
		if members[group] == nil {
			s.outside.Admin.AlterConsumerGroupOffsets(group,
				map[string]map[int32]sarama.OffsetAndMetadata{topic: {0: {Offset: offset, LeaderEpoch: -1}}}, nil)
			return
		}
		for _, name := range []string{group, group + "-848"} {
			members[name].CommitRecords(ctx, &kgo.Record{Topic: topic, Offset: offset - 1, LeaderEpoch: -1})
		}
	}
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer stop()
	traffic.Go(func() {
		for n, tick := int64(1), time.Tick(time.Second); ctx.Err() == nil; n++ {
			typo.beat(t)
			s.outside.Produce(t, "flow", 0, slices.Repeat([]string{"x"}, 100)...)
			commit("slow", "flow", 20*n)
			commit("fast", "flow", 100*n)
			commit("manual", "flow", 100*n)
			commit("paused", "quiet", 5)
			commit("marked", "marked", 1)
			if n < 4 {
				commit("dead", "flow", 100*n)
			}
			<-tick
		}
	})
	s.until(t, func(a answer) bool { return a.code == exitOK }, "group", "describe", "dead")
	want := []string{
		"dead empty", "paused stalled", "paused-848 stalled", "slow behind", "slow-848 behind", "typo missing",
	}
	check := func(want []string, flags ...string) {
		a := s.run(t, slices.Concat([]string{"group", "check", "-o", "json"}, groups, flags)...)
		c := decoded[checked](t, a.out)
		if got := slices.Sorted(slices.Values(c.kinds())); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("%q: %q, want %q\n%s", flags, got, want, a.out)
		}
		for _, f := range c.Findings {
			if a := runMain(t.Context(), "", strings.Fields(f.Command)[1:]...); a.code != exitOK {
				t.Errorf("%s: %+v", f.Command, a)
			}
		}
	}
	check(append(want, "silent uncommitted", "silent-848 uncommitted"), "--watch=1m")
	check(want, "--ignore=uncommitted")
	for group, dead := range map[string]bool{"manual": false, "dead": true} {
		if out := s.ok(t, "group", "describe", group); strings.Contains(out, "NOBODY CONSUMES") != dead {
			t.Error(out)
		}
	}
	for _, group := range []string{"silent", "silent-848"} {
		out := s.ok(t, "group", "describe", group)
		row := regexp.MustCompile(`(?m)^(\S+…\S+) .* 1 +- +flow:0$`).FindStringSubmatch(out)
		if row == nil {
			t.Fatal(out)
		}
		for _, name := range []string{row[1], "app"} {
			s.ok(t, "simulate", group, "--join", "1", "--leave", name)
			s.ok(t, "explain", group, "--topic", "flow:0", "--member", name)
			s.ok(t, "group", "remove-member", group, "--member", name, "--dry-run")
		}
	}
}
