//go:build kafka

package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

type checked struct {
	Checked  int
	Findings []struct {
		Group, Kind, Command string
		Partitions           map[string][]int32
		Moves                int
	}
	NotChecked []struct{ Group, Error string } `json:"not_checked"`
	Notes      []string
}

func (c *checked) kinds() (kinds []string) {
	for _, f := range c.Findings {
		kinds = append(kinds, f.Group+" "+f.Kind)
	}
	return kinds
}

// unreadable returns the errors of the groups that were not checked. It omits
// groups whose lag was inconclusive, because their number depends on how long
// the test has taken.
func (c *checked) unreadable() (errs []string) {
	for _, n := range c.NotChecked {
		if !strings.HasPrefix(n.Error, "undecided") {
			errs = append(errs, n.Error)
		}
	}
	return errs
}

// testCheck runs "group check" on groups with different problems, and on some
// healthy groups.
func (s *suite) testCheck(t *testing.T) {
	if empty := s.run(t, "group", "check"); empty.code != exitOK {
		t.Errorf("group check without groups = exit %d, want %d", empty.code, exitOK)
	}
	s.populate(t)
	for _, topic := range []string{"grown", "busy", "single"} {
		s.outside.Create(t, topic, 1)
	}
	s.commit(t, "standalone", "orders")
	s.commit(t, "idle", "orders") // this group's lag is constant
	s.franz(t, "idle", "idle", kgo.ConsumeTopics("orders"))
	s.commit(t, "abandoned", "orders")
	abandoned := s.franz(t, "abandoned", "abandoned", kgo.ConsumeTopics("orders"))
	s.franz(t, "grown", "grown", kgo.ConsumeTopics("grown"), kgo.MetadataMaxAge(time.Hour))
	for _, id := range []string{"a", "b"} {
		s.franz(t, "skewed", id, kgo.ConsumeTopics("orders", "single"), kgo.Balancers(kgo.RangeBalancer()))
	}
	for i := range 4 { // rebalances from adding members must not make the group count as unstable
		s.franz(t, "scaled", fmt.Sprint("scaled-", i), kgo.ConsumeTopics("payments"))
		s.settled(t, "scaled", i+1)
	}
	flapping := s.franz(t, "flapping", "flapping", kgo.ConsumeTopics("single"))
	eventually(t, func() bool {
		flapping.ForceRebalance()
		_, generation := flapping.GroupMetadata()
		return generation > 6
	}, func() string { return "too few rebalances" })
	for i := range 3 {
		b := s.beater(t, "flapping-848", fmt.Sprint("member", i))
		b.topics = []string{"single"}
		b.beat(t)
		b.epoch = -1 // epoch -1 leaves the group
		b.beat(t)
	}
	stalled := s.franz(t, "stalled", "stalled", kgo.ConsumeTopics("busy"))
	s.settled(t, "stalled", 1)
	s.outside.Produce(t, "busy", 0, "a", "b")
	if err := stalled.CommitRecords(t.Context(), &kgo.Record{Topic: "busy", LeaderEpoch: -1}); err != nil {
		t.Fatal(err)
	}
	blocked := make(chan struct{})
	defer close(blocked)
	s.franz(t, "stuck", "first", kgo.ConsumeTopics("payments"), kgo.Balancers(kgo.RangeBalancer()),
		kgo.RebalanceTimeout(10*time.Minute),
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) { <-blocked }))
	for group, members := range map[string]int{"idle": 1, "abandoned": 1, "grown": 1, "skewed": 2, "stuck": 1,
		"flapping": 1} {
		s.settled(t, group, members)
	}
	abandoned.Close()
	s.franz(t, "stuck", "second", kgo.ConsumeTopics("payments"), kgo.Balancers(kgo.RangeBalancer()))
	if err := s.outside.Admin.CreatePartitions("grown", 3, nil, false); err != nil {
		t.Fatal(err)
	}
	s.outside.Await(t, "grown", 3)
	a := s.until(t, func(a answer) bool { return a.code == exitError }, "group", "describe", "-g", "stuck", "--wait",
		"0")
	if !strings.Contains(a.out, "\nfirst-") || !strings.Contains(a.out, "\nsecond-") {
		t.Errorf("no members during the rebalance:\n%s", a.out)
	}

	// The first record waits for a producer ID, which can outlast the watch.
	first := stalled.ProduceSync(t.Context(), &kgo.Record{Topic: "busy"})
	if err := first.FirstErr(); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		for ctx.Err() == nil {
			stalled.ProduceSync(ctx, &kgo.Record{Topic: "busy"})
		}
	})
	a = s.run(t, "group", "check", "--watch", "2s", "-o", "json")
	stop()
	producing.Wait()
	c := decoded[checked](t, a.out)
	want := []string{
		"stuck stuck", "grown unowned", "stalled stalled", "flapping unstable", "flapping-848 unstable",
		"abandoned empty", "skewed unbalanced",
	}
	got := c.kinds()
	if len(got) > 4 {
		slices.Sort(got[3:5]) // the order of these two depends on their rebalance counts, which vary
	}
	if a.code != exitAssertion || c.Checked+len(c.NotChecked) != 10 || len(c.unreadable()) != 1 ||
		!slices.Equal(got, want) {
		t.Fatalf("exit code %d, %q, want %q\n%s%s", a.code, got, want, a.out, a.errs)
	}
	if fmt.Sprint(c.Findings[1].Partitions) != "map[grown:[1 2]]" || c.Findings[6].Moves != 1 {
		t.Errorf("%+v", c.Findings)
	}
	for _, f := range c.Findings {
		withoutFlags, _, _ := strings.Cut(f.Command, " --brokers")
		for command, brokers := range map[string]string{f.Command: "", withoutFlags: s.Addrs()[0]} {
			t.Setenv("ASSIGNKIT_BROKERS", brokers)
			if a := runMain(t.Context(), "", strings.Fields(command)[1:]...); a.out == "" {
				t.Errorf("%s: %+v", command, a)
			}
		}
	}
	t.Setenv("ASSIGNKIT_BROKERS", "")
	a = s.run(t, "group", "check", "idle", "-g", "scaled", "standalone", "-o", "json")
	c = decoded[checked](t, a.out)
	if c.Checked+len(c.NotChecked) != 3 || len(c.Findings)+len(c.unreadable()) > 0 ||
		(a.code == exitOK) != (c.Checked == 3) {
		t.Errorf("%+v", a)
	}
	t.Run("denied", s.testCheckDenied)
}

// A user who may list all groups but describe only one group still gets that
// group's findings.
func (s *suite) testCheckDenied(t *testing.T) {
	t.Setenv("ASSIGNKIT_SASL_PASSWORD", "secret")
	bob := *s
	bob.flags = []string{
		"--brokers", s.SecureAddrs()[0], "--timeout", "30s", "--tls-ca", s.Authority.File,
		"--sasl", "SCRAM-SHA-256", "--sasl-user", "bob",
	}
	if a := bob.run(t, "group", "check"); a.code != exitError || !strings.Contains(a.out, "are hidden") {
		t.Errorf("without ACLs: %+v", a)
	}
	allow := func(resource sarama.AclResourceType, name string) {
		acl := &sarama.Acl{
			Principal: "User:bob", Host: "*", Operation: sarama.AclOperationDescribe,
			PermissionType: sarama.AclPermissionAllow,
		}
		to := sarama.Resource{ResourceType: resource, ResourceName: name, ResourcePatternType: sarama.AclPatternLiteral}
		if err := s.outside.Admin.CreateACLs([]*sarama.ResourceAcls{{Resource: to,
			Acls: []*sarama.Acl{acl}}}); err != nil {
			t.Fatal(err)
		}
	}
	allow(sarama.AclResourceGroup, "skewed")
	bob.until(t, func(a answer) bool {
		return a.code == exitError && strings.Contains(a.out, "not checked: skewed: lag is unknown: missing ACL")
	}, "group", "check", "--ignore", "unbalanced")
	for _, flag := range []string{"--assert-owned", "--strict"} {
		a := bob.run(t, "group", "describe", "skewed", flag)
		if a.code != exitAssertion || !strings.HasPrefix(a.out, `Doubt: topic "orders" cannot be described`) {
			t.Errorf("%s = exit %d, %s, want exit 3 and a doubt", flag, a.code, a.out)
		}
	}
	allow(sarama.AclResourceTopic, "*")
	allow(sarama.AclResourceCluster, "kafka-cluster")
	a := bob.until(t, func(a answer) bool {
		return a.code == exitAssertion && len(decoded[checked](t, a.out).NotChecked) == 9
	}, "group", "check", "-o", "json")
	c := decoded[checked](t, a.out)
	if !slices.Equal(c.kinds(), []string{"skewed unbalanced"}) || strings.Contains(a.out, "are hidden") ||
		!strings.Contains(c.NotChecked[0].Error, "Describe on Group abandoned") ||
		!strings.Contains(fmt.Sprint(c.Notes), "Read on Topic __consumer_offsets") {
		t.Error(a.out)
	}
}
