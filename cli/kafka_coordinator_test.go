//go:build kafka

package cli

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// located is the output of "assignctl coordinator -o json".
type located struct {
	Partitions int32
	Groups     []locatedGroup
	Logs       []struct {
		Partition, Records, Malformed, Misplaced int
		Unknown                                  map[string]int
		MisplacedGroups                          []string `json:"misplaced_groups"`
	}
	Remarks []string
}

type locatedGroup struct {
	Group     string
	Partition int32
	Cluster   struct {
		Leader, Coordinator *struct{ ID int32 }
		Replicas            []int32
		InSync              []int32 `json:"in_sync"`
		Agrees              *bool
		Listed              bool
	}
	Stored struct {
		Records map[string]int
		State   *struct {
			Strategy string
			Members  []struct {
				ID         string
				Topics     []string
				Assignment map[string][]int32
			}
		}
		Offsets []struct {
			Topic     string
			Partition int32
			Offset    *int64
		}
	}
}

func (g *locatedGroup) agrees() bool { return g.Cluster.Agrees != nil && *g.Cluster.Agrees }

// TestKafkaCoordinator compares the coordinators that assignctl computes with
// those of a real three-broker cluster.
func TestKafkaCoordinator(t *testing.T) {
	s := startSuite(t, kafkatest.Config{Brokers: 3, Properties: map[string]string{"offsets.topic.num.partitions": "50"}})
	s.populate(t)
	before := s.ok(t, "coordinator", "-g", "early")
	if !strings.Contains(before, "the topic __consumer_offsets does not exist yet") {
		t.Errorf("nobody has asked for a coordinator yet:\n%s", before)
	}
	topics, err := s.outside.Topics()
	if err != nil || slices.Contains(topics, "__consumer_offsets") {
		t.Errorf("asking about a coordinator has made the topic: %q, %v", topics, err)
	}

	names := []string{"polygenelubricants", "😀", "Gruppe-ä", "with space", "a,b"}
	for i := len(names); i < 20; i++ {
		names = append(names, fmt.Sprintf("coord-g%d", i))
	}
	var flags []string
	for _, name := range names {
		s.commit(t, name, "orders")
		flags = append(flags, "--group", name)
	}
	s.outside.Await(t, "__consumer_offsets", 50)
	s.sarama(t, "classic", "classic-0", "", both...)
	s.sarama(t, "classic", "classic-1", "", both...)
	s.settled(t, "classic", 2)

	t.Run("agrees", func(t *testing.T) { s.testAgrees(t, flags) })
	t.Run("stored", func(t *testing.T) { s.testStored(t, names, flags) })
	t.Run("members", s.testStoredMembers)
	t.Run("killed", s.testKilled)
	t.Run("more partitions", func(t *testing.T) { s.testMorePartitions(t, flags) })
}

// testAgrees compares each computed coordinator with the one that the cluster
// reports.
func (s *suite) testAgrees(t *testing.T, flags []string) {
	d := decoded[located](t, s.ok(t, slices.Concat([]string{"coordinator", "-o", "json"}, flags)...))
	if d.Partitions != 50 || len(d.Groups) != 20 || len(d.Remarks) != 0 {
		t.Errorf("%+v", d)
	}
	brokers := map[int32]bool{}
	for i := range d.Groups {
		g := &d.Groups[i]
		if !g.agrees() || !g.Cluster.Listed || g.Cluster.Leader.ID != g.Cluster.Coordinator.ID || len(g.Cluster.Replicas) != 3 {
			t.Errorf("%+v", g)
		}
		brokers[g.Cluster.Coordinator.ID] = true
	}
	if len(brokers) < 2 {
		t.Errorf("all 20 groups have one coordinator: %v", brokers)
	}
}

// testStored checks that each group's offsets are only in the computed
// partition.
func (s *suite) testStored(t *testing.T, names, flags []string) {
	d := decoded[located](t, s.ok(t, slices.Concat([]string{"coordinator", "--records", "-o", "json"}, flags)...))
	for _, log := range d.Logs {
		if log.Malformed+log.Misplaced+len(log.Unknown) != 0 {
			t.Errorf("%+v", log)
		}
	}
	found := s.places(t)
	for i := range d.Groups {
		g := &d.Groups[i]
		if !slices.Equal(found[g.Group], []int32{g.Partition}) {
			t.Errorf("%s: in partitions %v, and %d was computed", g.Group, found[g.Group], g.Partition)
		}
		offsets := map[int32]int64{}
		for _, o := range g.Stored.Offsets {
			offsets[o.Partition] = *o.Offset
		}
		for p := range topicSizes["orders"] {
			want, ok := toCommit("orders", p)
			if got, is := offsets[p]; is != ok || got != want {
				t.Errorf("%s: %d, %v stored for partition %d, wanted %d, %v", g.Group, got, is, p, want, ok)
			}
		}
	}
	if len(d.Groups) != len(names) {
		t.Errorf("%d groups", len(d.Groups))
	}
}

// places reads all of __consumer_offsets, and returns the partitions in which
// each group has records.
func (s *suite) places(t *testing.T) map[string][]int32 {
	t.Helper()
	const topic = "__consumer_offsets"
	from, ends := map[int32]kgo.Offset{}, map[int32]int64{}
	for p := range int32(50) {
		end, err := s.outside.GetOffset(topic, p, -1)
		if err != nil {
			t.Fatal(err)
		}
		from[p] = kgo.NewOffset().AtStart()
		if end > 0 {
			ends[p] = end
		}
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Addrs()...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	out := map[string][]int32{}
	eventually(t, func() bool {
		cl.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) {
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			name := ""
			switch binary.BigEndian.Uint16(r.Key) {
			case 0, 1:
				var k kmsg.OffsetCommitKey
				err = k.ReadFrom(r.Key)
				name = k.Group
			case 2:
				var k kmsg.GroupMetadataKey
				err = k.ReadFrom(r.Key)
				name = k.Group
			}
			if err != nil {
				t.Errorf("%x: %v", r.Key, err)
			}
			if !slices.Contains(out[name], r.Partition) {
				out[name] = append(out[name], r.Partition)
			}
		})
		return len(ends) == 0
	}, func() string { return fmt.Sprintf("not read to the ends: %v", ends) })
	return out
}

// testStoredMembers compares stored members with the coordinator's description.
func (s *suite) testStoredMembers(t *testing.T) {
	s.java(t, "next", "orders", 1, "group.protocol=consumer")
	s.settled(t, "next", 1)
	want := s.describe(t, "classic")
	d := decoded[located](t, s.ok(t, "coordinator", "-g", "classic", "-g", "next", "--records", "-o", "json"))
	state := d.Groups[0].Stored.State
	if state == nil || state.Strategy != "sticky" || len(state.Members) != 2 {
		t.Fatalf("%+v", d.Groups[0])
	}
	for _, m := range want.Members {
		i := slices.IndexFunc(state.Members, func(x struct {
			ID         string
			Topics     []string
			Assignment map[string][]int32
		},
		) bool {
			return x.ID == m.ID
		})
		if i < 0 || fmt.Sprint(state.Members[i].Assignment) != fmt.Sprint(m.Assignment) || fmt.Sprint(state.Members[i].Topics) != fmt.Sprint(both) {
			t.Errorf("%+v is not as in %+v", m, state.Members)
		}
	}
	next := &d.Groups[1]
	for _, kind := range []string{
		"ConsumerGroupMetadata", "ConsumerGroupMemberMetadata", "ConsumerGroupTargetAssignmentMetadata",
		"ConsumerGroupTargetAssignmentMember", "ConsumerGroupCurrentMemberAssignment",
	} {
		if next.Stored.Records[kind] == 0 {
			t.Errorf("nothing of %s: %v", kind, next.Stored.Records)
		}
	}
	if text := s.ok(t, "coordinator", "-g", "classic", "-g", "next", "--records", "-o", "wide"); !strings.Contains(text, "2 members, assigned by sticky") ||
		!strings.Contains(text, "The group uses the consumer protocol") {
		t.Error(text)
	}
}

// testKilled kills a coordinator and finds its successor.
func (s *suite) testKilled(t *testing.T) {
	find := func() *locatedGroup {
		d := decoded[located](t, s.ok(t, "coordinator", "-g", "coord-g7", "-o", "json"))
		return &d.Groups[0]
	}
	before := find()
	s.Kill(int(before.Cluster.Coordinator.ID))
	s.flags[1] = s.Addrs()[(before.Cluster.Coordinator.ID+1)%3]
	a := s.until(t, func(a answer) bool {
		if a.code != exitOK {
			return false
		}
		g := &decoded[located](t, a.out).Groups[0]
		return g.agrees() && g.Cluster.Leader.ID != before.Cluster.Leader.ID && len(g.Cluster.InSync) == 2
	}, "coordinator", "-g", "coord-g7", "-o", "json")
	if g := &decoded[located](t, a.out).Groups[0]; g.Partition != before.Partition || len(g.Cluster.Replicas) != 3 {
		t.Errorf("%+v, then %+v", before, g)
	}
	s.Restart(int(before.Cluster.Coordinator.ID))
}

// testMorePartitions adds partitions to the offsets topic, which is unsafe.
// Brokers use the old count until they restart, and then look in the wrong
// partitions.
func (s *suite) testMorePartitions(t *testing.T, flags []string) {
	command := slices.Concat([]string{"coordinator", "--partitions", "50", "-o", "json"}, flags)
	before := decoded[located](t, s.ok(t, command...))
	if err := s.outside.Admin.CreatePartitions("__consumer_offsets", 53, nil, false); err != nil {
		t.Fatal(err)
	}
	s.outside.Await(t, "__consumer_offsets", 53)
	a := s.run(t, command...)
	after := decoded[located](t, a.out)
	contradicted := 0
	for i := range after.Groups {
		g := &after.Groups[i]
		if g.Cluster.Coordinator.ID != before.Groups[i].Cluster.Coordinator.ID {
			t.Errorf("another coordinator is named: %+v, then %+v", before.Groups[i], g)
		}
		if !g.agrees() {
			contradicted++
		}
	}
	if after.Partitions != 53 || contradicted == 0 || a.code != exitAssertion ||
		!strings.Contains(a.errs, "the partition count was changed and the brokers have not been restarted since") {
		t.Errorf("%d of %d: exit code %d: %s", contradicted, after.Partitions, a.code, a.errs)
	}

	for i := range 3 {
		s.Stop(i)
		s.Restart(i)
	}
	a = s.until(t, func(a answer) bool {
		return a.code == exitOK && !slices.ContainsFunc(decoded[located](t, a.out).Groups, func(g locatedGroup) bool { return !g.agrees() })
	}, append(command, "--records")...)
	after = decoded[located](t, a.out)
	misplaced := 0
	for i := range after.Groups {
		g := &after.Groups[i]
		if moved := g.Partition != before.Groups[i].Partition; moved != (len(g.Stored.Offsets) == 0) {
			t.Errorf("%s was in partition %d: %+v", g.Group, before.Groups[i].Partition, g)
		}
	}
	for _, log := range after.Logs {
		misplaced += len(log.MisplacedGroups)
	}
	if misplaced == 0 {
		t.Errorf("nothing is where it does not belong: %+v", after.Logs)
	}
}

// TestKafkaCoordinatorACLs checks that errors name each missing ACL in turn.
func TestKafkaCoordinatorACLs(t *testing.T) {
	s := startSuite(t, kafkatest.Config{
		Users: map[string]string{"bob": "secret"},
		Properties: map[string]string{
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":           "User:ANONYMOUS",
		},
	})
	s.populate(t)
	s.commit(t, "billing", "orders")
	t.Setenv("ASSIGNKIT_SASL_PASSWORD", "secret")
	s.flags = []string{"--brokers", s.SecureAddrs()[0], "--timeout", "30s", "--tls-ca", s.Authority.File, "--sasl", "SCRAM-SHA-256", "--sasl-user", "bob"}
	allow := func(operation sarama.AclOperation, resource sarama.AclResourceType, name string) {
		t.Helper()
		acl := &sarama.Acl{Principal: "User:bob", Host: "*", Operation: operation, PermissionType: sarama.AclPermissionAllow}
		to := sarama.Resource{ResourceType: resource, ResourceName: name, ResourcePatternType: sarama.AclPatternLiteral}
		if err := s.outside.Admin.CreateACLs([]*sarama.ResourceAcls{{Resource: to, Acls: []*sarama.Acl{acl}}}); err != nil {
			t.Fatal(err)
		}
	}
	s.fails(t, "Describe on Topic __consumer_offsets; an administrator can add it with kafka-acls", "coordinator", "-g",
		"billing")
	out := s.ok(t, "coordinator", "-g", "billing", "--partitions", "4", "-o", "wide")
	if !strings.Contains(out, `group "billing": the cluster reports no coordinator: `+
		"bob is not authorized: missing ACL: Describe on Group billing") {
		t.Error(out)
	}
	allow(sarama.AclOperationDescribe, sarama.AclResourceTopic, "__consumer_offsets")
	allow(sarama.AclOperationDescribe, sarama.AclResourceGroup, "billing")
	s.until(t, func(a answer) bool {
		return a.code == exitOK && strings.Contains(a.out, " yes\n") && !strings.Contains(a.out, "remark")
	},
		"coordinator", "-g", "billing", "-o", "wide")
	s.fails(t, "Read on Topic __consumer_offsets; an administrator can add it with kafka-acls", "coordinator", "-g",
		"billing", "--records")
	allow(sarama.AclOperationRead, sarama.AclResourceTopic, "__consumer_offsets")
	s.until(t, func(a answer) bool { return a.code == exitOK && strings.Contains(a.out, "OffsetCommit") }, "coordinator", "-g", "billing", "--records", "-o", "wide")
}
