package stored_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// The group "billing" maps to this partition if __consumer_offsets has 50
// partitions.
const here = 9

func start(t *testing.T) (*embedded.Cluster, *connect.Client) {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: grouplog.Topic, Partitions: 50})
	client, err := dial(t, c, embeddedtest.Patience)
	if err != nil {
		t.Fatal(err)
	}
	return c, client
}

func dial(t *testing.T, c *embedded.Cluster, timeout time.Duration) (*connect.Client, error) {
	t.Helper()
	var o connect.Options
	cmd := &cobra.Command{}
	connect.AddFlags(cmd, &o)
	flags := []string{"--timeout", timeout.String(), "--brokers", strings.Join(c.Addrs(), ",")}
	if err := cmd.ParseFlags(flags); err != nil {
		t.Fatal(err)
	}
	o.UseNetwork(embeddedtest.Dialer{})
	client, err := o.Dial(t.Context(), nil)
	if err == nil {
		t.Cleanup(func() { client.Close() })
	}
	return client, err
}

// write appends records to a partition. A nil value writes a tombstone.
func write(t *testing.T, c *embedded.Cluster, partition int32, pairs ...[]byte) {
	t.Helper()
	var messages []*sarama.ProducerMessage
	for i := 0; i < len(pairs); i += 2 {
		m := &sarama.ProducerMessage{Topic: grouplog.Topic, Partition: partition, Key: sarama.ByteEncoder(pairs[i])}
		if pairs[i+1] != nil {
			m.Value = sarama.ByteEncoder(pairs[i+1])
		}
		messages = append(messages, m)
	}
	embeddedtest.Send(t, c.Addrs(), c.Config("writer"), messages...)
}

func commit(group, topic string, partition int32, offset int64) (key, value []byte) {
	k := kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: topic, Partition: partition}
	v := kmsg.OffsetCommitValue{Version: 3, Offset: offset, LeaderEpoch: -1, CommitTimestamp: 1000}
	return k.AppendTo(nil), v.AppendTo(nil)
}

func generation(group string, n int32) (key, value []byte) {
	k := kmsg.GroupMetadataKey{Version: 2, Group: group}
	v := kmsg.GroupMetadataValue{Version: 3, ProtocolType: "consumer", Generation: n}
	return k.AppendTo(nil), v.AppendTo(nil)
}

// all returns sample keys and values, including a tombstone and misplaced,
// unknown and malformed records.
func all() (pairs [][]byte) {
	add := func(key, value []byte) { pairs = append(pairs, key, value) }
	add(commit("billing", "orders", 1, 10))
	add(commit("billing", "orders", 0, 11))
	add(generation("billing", 1))
	add(commit("billing", "orders", 1, 12))
	key, _ := commit("billing", "orders", 0, 0)
	add(key, nil)
	add(commit("elsewhere", "orders", 0, 5))
	add([]byte{0, 10, 0, 7, 'b', 'i', 'l', 'l', 'i', 'n', 'g'}, []byte{0, 0})
	add([]byte{0, 99}, []byte{0, 0})
	key, value := commit("billing", "orders", 2, 7)
	add(key, value[:4])
	add(key, append([]byte{0, 9}, value[2:]...))
	add([]byte{1}, nil)
	add(generation("billing", 2))
	return pairs
}

func read(t *testing.T, client *connect.Client, d *stored.Digest) stored.Log {
	t.Helper()
	log, err := stored.Read(t.Context(), client, here, d.Add)
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// A digest keeps the newest record of each key. It counts misplaced, unknown
// and malformed records.
func TestDigest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := start(t)
		write(t, c, here, all()...)
		d := stored.NewDigest([]string{"billing", "nobody"}, here, 50)
		if log, want := read(t, client, d), (stored.Log{Partition: here, End: 12, Records: 12}); log != want {
			t.Errorf("%+v, want %+v", log, want)
		}
		g := d.Group("billing")
		var list strings.Builder
		for _, h := range g.Offsets() {
			fmt.Fprintf(&list, "%s:%d@%d of %d", h.Record.At.Topic, h.Record.At.Partition, h.Offset, h.Writes)
			if h.Record.Commit != nil {
				fmt.Fprintf(&list, ": %d", h.Record.Commit.Offset)
			}
			list.WriteByte('\n')
		}
		if want := "orders:0@4 of 2\norders:1@3 of 2: 12\n"; list.String() != want {
			t.Errorf("got\n%swant\n%s", list.String(), want)
		}
		if g.State == nil || g.State.Offset != 11 || g.State.Writes != 2 || g.State.Record.State.Generation != 2 {
			t.Errorf("%+v", g.State)
		}
		if want := "map[OffsetCommit:6 GroupMetadata:2 ShareGroupMemberMetadata:1]"; fmt.Sprint(g.Records) != want {
			t.Errorf("%v, want %s", g.Records, want)
		}
		if !d.Group("nobody").Empty() || g.Empty() {
			t.Error("nobody has something, or billing nothing")
		}
		if fmt.Sprint(d.MisplacedNames()) != "[elsewhere]" || d.Misplaced != 1 {
			t.Errorf("misplaced: %q in %d records, want elsewhere in 1", d.MisplacedNames(), d.Misplaced)
		}
		if d.Malformed != 2 || len(d.Unknown) != 2 || d.Dropped != 0 {
			t.Errorf("%d malformed, unknown %v, %d dropped", d.Malformed, d.Unknown, d.Dropped)
		}
	})
}

// After old records are deleted, Log.Start reports the new log start offset.
func TestBegins(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := start(t)
		write(t, c, here, all()...)
		admin := embeddedtest.Admin(t, c)
		if err := admin.DeleteRecords(grouplog.Topic, map[int32]int64{here: 10}); err != nil {
			t.Fatal(err)
		}
		d := stored.NewDigest([]string{"billing"}, here, 50)
		if log, want := read(t, client, d), (stored.Log{Partition: here, Start: 10, End: 12, Records: 2}); log != want {
			t.Errorf("%+v, want %+v", log, want)
		}
		log, err := stored.Read(t.Context(), client, here+1, func(*stored.Entry) { t.Error("there is a record") })
		if want := (stored.Log{Partition: here + 1}); err != nil || log != want {
			t.Errorf("%+v, %v", log, err)
		}
	})
}

// A digest limits its number of keys, so a partition of any size fits in
// memory.
func TestBounded(t *testing.T) {
	d := stored.NewDigest([]string{"g"}, grouplog.Partition("g", 50), 50)
	d.Limit(2)
	for p := range int32(5) {
		for range 3 {
			e := &stored.Entry{Record: grouplog.Record{
				Kind: grouplog.Commit, Group: "g", At: strategy.TopicPartition{Topic: "t", Partition: p},
				Commit: &grouplog.CommitValue{},
			}}
			d.Add(e)
			e.Record.Group = fmt.Sprint("other", p)
			d.Add(e)
		}
	}
	if g := d.Group("g"); len(g.Commits) != 2 || g.Offsets()[1].Writes != 3 || d.Dropped != 9 ||
		len(d.MisplacedNames()) > 2 {
		t.Errorf("%d offsets, %d dropped, misplaced %q; want 2, 9 and at most 2",
			len(g.Commits), d.Dropped, d.MisplacedNames())
	}
}

func TestRefused(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.ListOffsets, kmsg.Fetch} {
		embeddedtest.RunVirtual(t, key.Name(), func(t *testing.T) {
			c, client := start(t)
			write(t, c, here, all()...)
			embeddedtest.Inject(t, c.Fake(), kfake.Fault{
				Keys: []kmsg.Key{key}, Err: kerr.TopicAuthorizationFailed, Count: -1,
			})
			_, err := stored.Read(t.Context(), client, here, func(*stored.Entry) {})
			if !errors.Is(err, connect.ErrDenied) ||
				!strings.Contains(err.Error(), "Read on Topic __consumer_offsets") {
				t.Errorf("%v", err)
			}
		})
	}
}

// Read fails if no records arrive in time, or if its context ends.
func TestEnds(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := start(t)
		write(t, c, here, all()...)
		embeddedtest.Inject(t, c.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.NotLeaderForPartition, Count: -1,
		})
		const timeout = time.Second
		impatient, err := dial(t, c, timeout)
		if err == nil {
			_, err = stored.Read(t.Context(), impatient, here, func(*stored.Entry) {})
		}
		if !errors.Is(err, stored.ErrSilent) || !strings.Contains(err.Error(), fmt.Sprint("for ", 3*timeout)) {
			t.Fatalf("Read returned %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := stored.Read(ctx, client, here, func(*stored.Entry) {}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
	})
}
