//go:build kafka

package realbrokers_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// The consumer reports each fault, and loses no records.
func TestKafkaFaults(t *testing.T) {
	c := startKafka(t, kafkatest.Config{
		Users: map[string]string{"alice": "right-pw", "bob": "bobs-pw"},
		Properties: map[string]string{
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice",
		},
	})
	c.try(t, []sharedTest{
		{"logins and listeners", logins}, {"rights", rights}, {"rights of a pattern", patternRights}, {"refused by the coordinator", refusals}, {"fenced", fenced},
		{"static restart", staticRestart}, {"topic created late", createdLate}, {"topic deleted", deleted}, {"partitions added", grown},
		{"assignors that fail", badAssignors}, {"consumer protocol", kafkaConsumerACLs},
	})
}

// secure returns settings for the listener with TLS and SCRAM.
func secure(t *testing.T, c *realCluster, user, password string) *sarama.Config {
	t.Helper()
	pem, err := os.ReadFile(c.Authority.File)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	conf := sarama.NewConfig()
	conf.Net.TLS.Enable = true
	conf.Net.TLS.Config = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	conf.Net.SASL.Enable = true
	conf.Net.SASL.Mechanism = sarama.SASLTypeSCRAMSHA512
	conf.Net.SASL.User = user
	conf.Net.SASL.Password = password
	conf.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramLogin{} }
	return conf
}

// A scramLogin implements Sarama's SCRAM client.
type scramLogin struct{ *scram.ClientConversation }

func (s *scramLogin) Begin(user, password, authzID string) error {
	client, err := scram.SHA512.NewClient(user, password, authzID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}

// runs starts a member that is expected to fail soon, and returns Run's error.
func runs(t *testing.T, cfg consumer.Config) error {
	t.Helper()
	return start(t, "failing", cfg, nil).Result()
}

// The logins test connects with correct and incorrect TLS and SASL settings.
func logins(t *testing.T, c *realCluster) {
	const topic = "logins"
	c.Create(t, topic, 2)
	c.fill(t, topic, 2, 10)
	cfg := config(c.SecureAddrs(), topic, topic)
	cfg.Sarama = secure(t, c, "alice", "right-pw")
	m := start(t, "a", cfg, nil)
	m.WaitRecords(20)
	m.Closes()
	c.waitCommitted(t, topic, topic, 2)

	other, err := net.Listen("tcp", "127.0.0.1:0") // a server that is not Kafka
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	go func() {
		for {
			conn, err := other.Accept()
			if err != nil {
				return
			}
			conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			conn.Close()
		}
	}()
	var checks []func() // the cases run concurrently, because several retry for ten seconds
	for _, test := range []struct {
		name   string
		addrs  []string
		change func(*sarama.Config)
		want   string
	}{
		{"wrong password", c.SecureAddrs(), func(s *sarama.Config) { s.Net.SASL.Password = "wrong-pw" }, "SASL"},
		{"unknown authority", c.SecureAddrs(), func(s *sarama.Config) { s.Net.TLS.Config.RootCAs = x509.NewCertPool() }, "certificate"},
		{"plain on a TLS port", c.SecureAddrs(), func(s *sarama.Config) { s.Net.TLS.Enable = false },
			"may require TLS"},
		{"TLS on a plain port", c.Addrs(), func(s *sarama.Config) { s.Net.SASL.Enable = false }, "may not use TLS"},
		{"login on a plain port", c.Addrs(), func(s *sarama.Config) { s.Net.TLS.Enable = false }, "SASL"},
		{"nobody listens", []string{"127.0.0.1:1"}, func(s *sarama.Config) { s.Net.SASL.Enable, s.Net.TLS.Enable = false, false }, "127.0.0.1:1"},
		{"no such host", []string{"nowhere.invalid:9092"}, func(s *sarama.Config) { s.Net.SASL.Enable, s.Net.TLS.Enable = false, false }, "nowhere.invalid"},
		{"no broker", []string{other.Addr().String()}, func(s *sarama.Config) { s.Net.SASL.Enable, s.Net.TLS.Enable = false, false }, other.Addr().String()},
	} {
		cfg := config(test.addrs, topic, topic)
		cfg.Sarama = secure(t, c, "alice", "right-pw")
		test.change(cfg.Sarama)
		failing := start(t, test.name, cfg, nil)
		checks = append(checks, func() {
			err := failing.Result()
			if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "right-pw") {
				t.Errorf("%s: instead of %q: %v", test.name, test.want, err)
			}
		})
	}
	for _, check := range checks {
		check()
	}
}

// allowBob grants the user bob the Read ACL on the named resources.
func (c *realCluster) allowBob(t *testing.T, kind sarama.AclResourceType, names ...string) {
	t.Helper()
	for _, name := range names {
		acls := &sarama.ResourceAcls{
			ResourceType: kind, ResourceName: name, ResourcePatternType: sarama.AclPatternLiteral,
			Acls: []*sarama.Acl{{
				Principal: "User:bob", Host: "*",
				Operation: sarama.AclOperationRead, PermissionType: sarama.AclPermissionAllow,
			}},
		}
		if err := c.Admin.CreateACLs([]*sarama.ResourceAcls{acls}); err != nil {
			t.Fatal(err)
		}
	}
}

// The rights test runs as a user who first lacks the group's ACL, and then
// lacks a topic's ACL.
func rights(t *testing.T, c *realCluster) {
	c.Create(t, "rights", 1)
	c.Create(t, "secret", 1)
	c.allowBob(t, sarama.AclResourceTopic, "rights")
	cfg := config(c.SecureAddrs(), "rights", "rights")
	cfg.Sarama = secure(t, c, "bob", "bobs-pw")
	if err := runs(t, cfg); !errors.Is(err, consumer.ErrGroupUnauthorized) {
		t.Errorf("a group without rights: %v", err)
	}
	c.allowBob(t, sarama.AclResourceGroup, "rights")
	cfg.Topics = []string{"secret"}
	if err := runs(t, cfg); !errors.Is(err, consumer.ErrTopicUnauthorized) || !strings.Contains(err.Error(), "secret") {
		t.Errorf("a topic without rights: %v", err)
	}
	cfg.Topics = []string{"rights", "secret"} // the permitted topic is still read
	m := start(t, "bob", cfg, nil)
	c.produce(t, "rights", 0, 3)
	m.WaitRecords(3)
	m.Sees("the lack of rights", func(e consumer.Event) bool {
		r, ok := e.(consumer.ReadTrouble)
		return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition.Topic == "secret"
	})
}

func refusals(t *testing.T, c *realCluster) {
	const topic = "refusals"
	c.Create(t, topic, 1)
	cfg := config(c.Addrs(), topic, topic)
	cfg.SessionTimeout, cfg.HeartbeatInterval = time.Second, 100*time.Millisecond
	if err := runs(t, cfg); !errors.Is(err, consumer.ErrSession) {
		t.Errorf("a session that is too short: %v", err)
	}
	cfg = config(c.Addrs(), topic, topic)
	cfg.Assignors = []strategy.Assignor{rangeassign.Assignor{}}
	a := start(t, "a", cfg, nil)
	a.WaitOwned(1)
	cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
	err := runs(t, cfg)
	const both = `it offers ["roundrobin"], and the group uses "range"`
	if !errors.Is(err, consumer.ErrNoCommonAssignor) || !strings.Contains(err.Error(), both) {
		t.Errorf("no assignor in common: %v, want ErrNoCommonAssignor with %s", err, both)
	}
	c.produce(t, topic, 0, 1)
	a.WaitRecords(1)
	if got := a.Noted(); len(got) != 1 {
		t.Errorf("the member that was there: %q", got)
	}
}

// In the fenced test, a second member takes over the first member's instance
// id.
func fenced(t *testing.T, c *realCluster) {
	const topic = "fenced"
	c.Create(t, topic, 3)
	c.fill(t, topic, 3, 10)
	cfg := config(c.Addrs(), topic, topic)
	cfg.InstanceID = "same"
	a := start(t, "a", cfg, nil)
	a.WaitRecords(30)
	c.waitCommitted(t, topic, topic, 3)
	b := start(t, "b", cfg, nil)
	if err := a.Result(); !errors.Is(err, consumer.ErrFenced) {
		t.Errorf("Run returned %v", err)
	}
	want := []string{"assign fenced-0 fenced-1 fenced-2", "lost(fenced) fenced-0 fenced-1 fenced-2"}
	if got := a.Noted(); !slices.Equal(got, want) {
		t.Errorf("callbacks %q, want %q", got, want)
	}
	b.WaitOwned(3)
	c.fill(t, topic, 3, 10)
	b.WaitRecords(30)
	inOrder(t, b.Handled())
	if got := len(b.Handled()); got != 30 {
		t.Errorf("%d records", got)
	}
}

// staticRestart restarts one of two static members. No callback may run on the
// other member. Restarting the follower must not even cause a rebalance.
func staticRestart(t *testing.T, c *realCluster) {
	const topic = "static"
	c.Create(t, topic, 4)
	static := func(id string) consumer.Config {
		cfg := config(c.Addrs(), topic, topic)
		cfg.InstanceID = id
		return cfg
	}
	a := start(t, "a", static("one"), nil)
	a.WaitOwned(4)
	b := start(t, "b", static("two"), nil)
	b.WaitOwned(2)
	a.WaitOwned(2)
	restart := func(old, other *member, id string) *member {
		t.Helper()
		c.waitShared(t, topic, 2, 4)
		had, log := old.has(), other.Noted()
		old.Closes()
		c.fill(t, topic, 4, 5)
		again := start(t, old.Name+" again", static(id), nil)
		again.WaitRecords(10)
		if got := again.has(); !slices.Equal(got, had) {
			t.Errorf("%s had %q and has %q", old.Name, had, got)
		}
		if now := other.Noted(); !slices.Equal(now, log) {
			t.Errorf("%s restarted: the other member's callbacks were %q and are %q", old.Name, log, now)
		}
		return again
	}
	a.Polls("the end of the round in which b has come", func() bool {
		list := a.rounds()
		return list[len(list)-1].Generation == b.Stats().Generation
	})
	rounds := len(a.rounds())
	restart(b, a, "two")
	if now := len(a.rounds()); now != rounds {
		t.Errorf("the follower restarted: the leader has seen %d rebalances more", now-rounds)
	}
	restart(a, b, "one")
}

// createdLate subscribes to a topic that does not exist yet. Once created, the
// topic must be read from its beginning, although Start is FromLatest.
func createdLate(t *testing.T, c *realCluster) {
	c.Create(t, "early", 1)
	cfg := c.config("late", "early", "late")
	cfg.Start.From = callbacks.FromLatest
	m := start(t, "a", cfg, nil)
	m.Sees("the missing topic", func(e consumer.Event) bool { return e == consumer.TopicMissing{Topic: "late"} })
	m.WaitOwned(1)
	c.Create(t, "late", 2)
	c.fill(t, "late", 2, 5)
	m.WaitOwned(3)
	m.Sees("the topic", func(e consumer.Event) bool { return e == consumer.TopicFound{Topic: "late", Partitions: 2} })
	m.WaitRecords(10)
	c.waitCommitted(t, "late", "late", 2)
}

// The deleted test deletes and recreates one of two topics. OnLost must run on
// both members, although one learns of the deletion only through a rebalance.
// The new topic is read from its beginning, although Start is FromLatest.
func deleted(t *testing.T, c *realCluster) {
	c.Create(t, "kept", 2)
	c.Create(t, "gone", 4)
	w := c.write(t, "kept", 2, 10*time.Millisecond)
	c.fill(t, "gone", 4, 10)
	cfg := c.config("deleted", "kept", "gone")
	cfg.Start.From = callbacks.FromLatest
	a := start(t, "a", cfg, nil)
	a.WaitOwned(6)
	cfg.TopicInterval = time.Hour
	b := start(t, "b", cfg, nil)
	b.WaitOwned(3)
	a.WaitOwned(3)
	c.fill(t, "gone", 4, 10)
	c.waitCommitted(t, "deleted", "gone", 4)
	before := map[*member]int{a: len(a.Noted()), b: len(b.Noted())}
	if err := c.Admin.DeleteTopic("gone"); err != nil {
		t.Fatal(err)
	}
	for _, m := range []*member{a, b} {
		m.Wait("the loss", func() bool {
			return m.Held["gone-0"]+m.Held["gone-1"]+m.Held["gone-2"]+m.Held["gone-3"] == 0
		})
		if log := strings.Join(m.Noted()[before[m]:], ", "); !strings.Contains(log, "lost(deleted) gone-") ||
			strings.Contains(log, "revoke gone-") {
			t.Errorf("%s was not told that the topic is deleted: %s", m.Name, log)
		}
	}
	c.waitShared(t, "deleted", 2, 2)
	handled := len(a.Handled()) + len(b.Handled())
	eventually(t, "more records", func() (string, bool) {
		return "none", len(a.Handled())+len(b.Handled()) > handled+20
	})
	for _, m := range []*member{a, b} {
		m.Polls("the missing topic", func() bool {
			return strings.Contains(fmt.Sprint(m.Ready()), "topic gone does not exist")
		})
	}
	ofA, ofB := len(of("gone", a)), len(of("gone", b))
	c.Create(t, "gone", 2)
	c.fill(t, "gone", 2, 7)
	c.waitShared(t, "deleted", 2, 4)
	a.BecomesReady()
	b.BecomesReady()
	w.stop()
	c.waitCommitted(t, "deleted", "kept", 2)
	c.waitCommitted(t, "deleted", "gone", 2)
	got := slices.Concat(of("gone", a)[ofA:], of("gone", b)[ofB:])
	slices.Sort(got)
	if len(got) != 14 || got[0] != "gone-0@0" || got[7] != "gone-1@0" || len(slices.Compact(got)) != 14 {
		t.Errorf("of the new topic %q were handled", got)
	}
}

// of returns a topic's records that the member has handled, in order.
func of(topic string, m *member) (list []string) {
	for _, r := range m.Handled() {
		if strings.HasPrefix(r, topic+"-") {
			list = append(list, r)
		}
	}
	return list
}

// The grown test adds partitions while Start is FromLatest. No record of the
// new partitions may be skipped.
func grown(t *testing.T, c *realCluster) {
	topic := "grown" + string(c.protocol)
	c.Create(t, topic, 2)
	c.fill(t, topic, 2, 5)
	cfg := c.config(topic, topic)
	cfg.Start.From = callbacks.FromLatest
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	b := start(t, "b", cfg, nil)
	b.WaitOwned(1)
	c.waitCommitted(t, topic, topic, 2)
	if err := c.Admin.CreatePartitions(topic, 5, nil, false); err != nil {
		t.Fatal(err)
	}
	c.Await(t, topic, 5)
	for p := range int32(3) {
		c.produce(t, topic, 2+p, 10)
	}
	c.waitShared(t, topic, 2, 5)
	c.waitCommitted(t, topic, topic, 5)
	records := newTally()
	records.add("a", a.Handled()...)
	records.add("b", b.Handled()...)
	records.once(t, topic, map[int32]int64{2: 10, 3: 10, 4: 10})
	if got := len(a.Handled()) + len(b.Handled()); got != 30 {
		t.Errorf("%d records, want those of the new partitions", got)
	}
}

// badAssignors makes the leader's assignor panic, fail, hang or return an
// invalid assignment. The group must keep working.
func badAssignors(t *testing.T, c *realCluster) {
	forever := make(chan struct{})
	defer close(forever)
	good := strategy.Cooperative(sticky.Assignor{})
	for name, test := range map[string]struct {
		cause strategy.Cause
		f     func(context.Context, *strategy.Group) (strategy.Assignment, error)
	}{
		"panics": {strategy.CausePanic, func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("no") }},
		"fails": {strategy.CauseError, func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, errors.New("no")
		}},
		"loops": {strategy.CauseDeadline, func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			<-forever
			return strategy.Assignment{}, nil
		}},
		"rubbish": {strategy.CauseInvalid, func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{Members: map[string][]strategy.TopicPartitions{"nobody": {{Topic: "nothing", Partitions: []int32{-1, 7, 7}}}}}, nil
		}},
	} {
		topic := "bad-" + name
		c.Create(t, topic, 4)
		c.fill(t, topic, 4, 5)
		cfg := config(c.Addrs(), topic, topic)
		if test.cause == strategy.CauseDeadline {
			cfg.AssignTimeout = 200 * time.Millisecond
		}
		cfg.Assignors = []strategy.Assignor{apitest.BadAssignor{Func: test.f}}
		leader := start(t, "leader", cfg, nil)
		leader.WaitRecords(20)
		cfg.Assignors = []strategy.Assignor{apitest.BadAssignor{Func: good.Assign}}
		follower := start(t, "follower", cfg, nil)
		c.waitShared(t, topic, 2, 4) // the last-resort assignor moves no owned partition
		if err := c.Admin.CreatePartitions(topic, 8, nil, false); err != nil {
			t.Fatal(err)
		}
		follower.WaitOwned(4)
		leader.WaitOwned(4)
		leader.Sees("the failure", func(e consumer.Event) bool {
			f, ok := e.(consumer.AssignorFailed)
			return ok && f.Failure.Cause == test.cause
		})
		for _, m := range []*member{leader, follower} {
			if err := m.CloseResult(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
