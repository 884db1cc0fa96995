package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// These match the statements that an error suggests, for a mirror, a recreated
// topic and a retired one.
var (
	remedy    = regexp.MustCompile(`UPDATE \S+ SET member = '' WHERE [^;]*;`)
	startOver = regexp.MustCompile(`UPDATE \S+ SET member = '', [^;]*;`)
	remove    = regexp.MustCompile(`DELETE FROM [^;]*;`)
)

// The row has offset 50. Its member column says which cluster and topic that
// offset belongs to.
func TestSourceOfAStoredOffset(t *testing.T) {
	const (
		topic1 = " topic-id=AQAAAAAAAAAAAAAAAAAAAA"
		east   = "m cluster-id=east"
	)
	tests := map[string]struct {
		member    string         // the row's column
		cluster   string         // the assignment's cluster id
		topic     byte           // the first byte of its topic id
		committed int64          // Kafka's offset, or 0 for none
		refused   *regexp.Regexp // if the claim must fail, the statement in its error
		want      int64          // the start, after that statement if there is one
	}{
		"the same topic": {member: east + topic1, cluster: "east", topic: 1, want: 50},
		"recreated":      {member: east + topic1, cluster: "east", topic: 2, committed: 50},
		"a mirror with the group's offset": {
			member: east + topic1, cluster: "west", topic: 2, committed: 50, want: 50,
		},
		"a mirror with another offset": {
			member: east + topic1, cluster: "west", topic: 2, committed: 40, refused: remedy, want: 50,
		},
		"a mirror without an offset": {
			member: east + topic1, cluster: "west", topic: 2, refused: remedy, want: 50,
		},
		"a mirror with the same topic id":  {member: east + topic1, cluster: "west", topic: 1, want: 50},
		"a mirror without topic ids":       {member: east, cluster: "west", committed: 40, refused: remedy, want: 50},
		"an older member's row":            {member: "m" + topic1, cluster: "east", topic: 1, want: 50},
		"that row, and another topic id":   {member: "m" + topic1, cluster: "east", topic: 2, refused: startOver},
		"a cluster id with odd characters": {member: "m cluster-id=a%20b" + topic1, cluster: "a b", topic: 2},
	}
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		for name, test := range tests {
			db.exec(t, "DELETE FROM assignkit_offsets")
			_, err := db.Exec("INSERT INTO assignkit_offsets"+
				" VALUES ('o''hare', 'orders', 0, 3, 50, NULL, $1, 1, CURRENT_TIMESTAMP, NULL)", test.member)
			if err != nil {
				t.Fatal(err)
			}
			claim := func() (callbacks.Start, error) {
				a := assignment(orders(0))
				a.Group = "o'hare"
				a.ClusterID = test.cluster
				a.TopicIDs = map[string][16]byte{"orders": {test.topic}}
				if test.committed > 0 {
					a.Committed[orders(0)] = callbacks.Offset{Offset: test.committed}
				}
				err := store.Member().Assigned(t.Context(), a)
				return a.End()[orders(0)], err
			}

			got, err := claim()
			if test.refused != nil {
				epoch := db.number(t, "SELECT epoch FROM assignkit_offsets")
				if !errors.Is(err, callbacks.ErrMisconfigured) || epoch != 3 {
					t.Fatalf("%s: Assigned = %v at epoch %d, want ErrMisconfigured at epoch 3", name, err, epoch)
				}
				db.exec(t, test.refused.FindString(err.Error()))
				got, err = claim()
			}

			if err != nil || got != fromOffset(test.want) {
				t.Errorf("%s: Assigned = %v with the start %+v, want offset %d", name, err, got, test.want)
			}
			// Older members read the topic id at the column's end.
			readable := "SELECT count(*) FROM assignkit_offsets WHERE member LIKE '% topic-id=______________________'"
			if test.topic != 0 && db.number(t, readable) != 1 {
				t.Errorf("%s: the member column has another end, want the topic id there", name)
			}
		}
	})
}

// A failover is one seed's move of a group to a mirror.
type failover struct {
	Protocol consumer.GroupProtocol
	Members  int
	Stopped  bool  // the group is stopped meanwhile
	Shift    int64 // what the mirror adds to each offset
	Copied   bool  // the group's offsets are copied first
	Stale    int64 // how far the copied offsets are behind
	NoIDs    bool  // the brokers have no topic ids
}

// A move never repeats or skips a record. The group may stop instead, and then
// goes on once an operator has followed the error.
func TestSeededMove(t *testing.T) {
	for seed := range tune.Cases(200) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		f := failover{
			Protocol: consumer.GroupProtocolConsumer,
			Members:  1 + random.IntN(2),
			Stopped:  random.IntN(2) == 0,
			Shift:    7 * random.Int64N(2),
			Copied:   random.IntN(4) > 0,
			Stale:    2 * (random.Int64N(3) / 2),
		}
		if random.IntN(2) == 0 {
			f.Protocol = consumer.GroupProtocolClassic
			f.NoIDs = random.IntN(3) == 0
		}

		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Logf("%+v", f)
			embeddedtest.Virtual(t, f.play)
		})
	}
}

func (f failover) play(t *testing.T) {
	db := openSQLite(t)
	db.SetMaxOpenConns(1) // SQLite waits for locks in real time
	db.createResults(t)
	store := db.store(t, sqlstate.Config{})

	// The mirror has each partition's 10 records, and 5 more.
	options := sim.Options{Kafka24: f.NoIDs}
	first := sim.New(t, options)
	defer time.Sleep(5 * time.Minute) // let goroutines finish their backoff
	defer first.Close()
	mirror := first.NewNeighbour(options)
	first.CreateTopic("orders", 2)
	mirror.CreateTopic("orders", 2)
	shifts := map[sim.RecordID]int64{}
	for _, p := range []strategy.TopicPartition{orders(0), orders(1)} {
		first.Produce(p, 10)
		mirror.Produce(p, int(f.Shift))
		mirror.DeleteRecords(p, f.Shift)
		for _, id := range mirror.Produce(p, 15) {
			shifts[id] = f.Shift
		}
		if f.Copied {
			mirror.SetCommitted("test", p, 10+f.Shift-f.Stale, "")
		}
	}

	stop := f.start(t, first, store, shifts)
	time.Sleep(20 * time.Second)
	db.wantEachOnce(t, 20)

	// The first cluster's addresses now lead to the mirror.
	var err error
	if f.Stopped {
		err = stop()
	}
	first.Misroute(true, first.Addr(0), first.Addr(1), first.Addr(2), sim.Bootstrap)
	if f.Stopped {
		stop = f.start(t, first, store, shifts)
	}
	time.Sleep(time.Minute)
	err = errors.Join(err, stop())

	provable := f.Copied && f.Shift == 0 && f.Stale == 0
	if provable != (err == nil) || err != nil && !errors.Is(err, callbacks.ErrMisconfigured) {
		t.Fatalf("Run = %v, want ErrMisconfigured unless the copied offsets equal the stored ones", err)
	}

	// The operator runs the error's statement, and translates the offsets.
	if err != nil {
		db.wantEachOnce(t, 20)
		db.exec(t, remedy.FindString(err.Error()))
		db.exec(t, fmt.Sprint("UPDATE assignkit_offsets SET next_offset = next_offset + ", f.Shift))
		stop = f.start(t, first, store, shifts)
		time.Sleep(time.Minute)
		err = stop()
	}

	if err != nil {
		t.Errorf("Run = %v, want no error", err)
	}
	db.wantEachOnce(t, 30)
}

// start runs the group. Its results name each record by its original offset.
func (f failover) start(
	t *testing.T, cluster *sim.Cluster, store *sqlstate.Store, shifts map[sim.RecordID]int64,
) (stop func() error) {
	var consumers []*consumer.Consumer
	for n := range f.Members {
		conf := sarama.NewConfig()
		conf.Net.Proxy.Enable = true
		conf.Net.Proxy.Dialer = cluster.NewClient(strconv.Itoa(n))
		m := store.Member()
		c := newConsumer(t, consumer.Config{
			Brokers: []string{sim.Bootstrap}, Group: "test", Topics: []string{"orders"}, GroupProtocol: f.Protocol,
			Callbacks: m, RetryAssign: true, Sarama: conf, Logger: slog.New(slog.DiscardHandler),
		})
		consumers = append(consumers, c)

		go c.Run(t.Context(), func(ctx context.Context, record *consumer.Message) error {
			return m.Do(ctx, record, func(tx *sql.Tx) error {
				return insert(tx, strconv.Itoa(int(record.Partition)), record.Offset-shifts[sim.ID(record.Value)])
			})
		})
	}

	return func() (err error) {
		for _, c := range consumers {
			err = errors.Join(err, c.Close())
		}
		return err
	}
}

// The store has offset 50 of orders-0, from the cluster east. The member gets a
// partition without a row.
func TestNewRowBesideAnotherCluster(t *testing.T) {
	const none = -1
	rename := regexp.MustCompile(`UPDATE \S+ SET member = '', topic = [^;]*;`)
	forget := regexp.MustCompile(`UPDATE \S+ SET member = replace[^;]*;`)
	tests := map[string]struct {
		group, cluster, topic string
		committed             int64
		refused               *regexp.Regexp  // if the claim must fail, the statement in its error
		want                  callbacks.Start // after that statement if there is one
	}{
		"a renamed mirror": {
			group: "test", cluster: "west", topic: "a.orders", committed: 1, refused: rename, want: fromOffset(50),
		},
		"a renamed mirror without an offset": {
			group: "test", cluster: "west", topic: "a.orders", committed: none, refused: rename, want: fromOffset(50),
		},
		"a mirror with another name": {
			group: "test", cluster: "west", topic: "copy", committed: 1, refused: rename, want: fromOffset(50),
		},
		"an old topic of its own": {
			group: "test", cluster: "west", topic: "refunds", committed: 7, refused: forget, want: fromOffset(7),
		},
		"an old topic, with orders retired": {
			group: "test", cluster: "west", topic: "refunds", committed: 7, refused: remove, want: fromOffset(7),
		},
		"a new topic":             {group: "test", cluster: "west", topic: "refunds", committed: none, want: earliest},
		"a new topic at offset 0": {group: "test", cluster: "west", topic: "refunds", want: fromOffset(0)},
		"the same cluster": {
			group: "test", cluster: "east", topic: "a.orders", committed: 7, want: fromOffset(7),
		},
		"another group's first use": {
			group: "other", cluster: "west", topic: "a.orders", committed: 7, want: fromOffset(7),
		},
	}
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		for name, test := range tests {
			db.exec(t, "DELETE FROM assignkit_offsets")
			db.exec(t, "INSERT INTO assignkit_offsets"+
				" VALUES ('test', 'orders', 0, 3, 50, NULL, 'm cluster-id=east', 1, CURRENT_TIMESTAMP, NULL)")
			p := strategy.TopicPartition{Topic: test.topic}
			claim := func() (callbacks.Start, error) {
				a := assignment(p)
				a.Group = test.group
				a.ClusterID = test.cluster
				if test.committed != none {
					a.Committed[p] = callbacks.Offset{Offset: test.committed}
				}
				err := store.Member().Assigned(t.Context(), a)
				return a.End()[p], err
			}

			got, err := claim()
			if test.refused != nil {
				rows := db.number(t, "SELECT count(*) FROM assignkit_offsets")
				if !errors.Is(err, callbacks.ErrMisconfigured) || rows != 1 {
					t.Fatalf("%s: Assigned = %v with %d rows, want ErrMisconfigured with 1", name, err, rows)
				}
				db.exec(t, test.refused.FindString(err.Error()))
				got, err = claim()
			}

			if err != nil || got != test.want {
				t.Errorf("%s: Assigned = %v with the start %+v, want %+v", name, err, got, test.want)
			}
		}
	})
}

// The store has rows of two topics that the group read in an earlier cluster.
// An operator removes them with the statements that Run's errors give.
func TestRetiredTopicsOfAnotherCluster(t *testing.T) {
	const group = `o'hare\' OR ''='`
	embeddedtest.Virtual(t, func(t *testing.T) {
		db := openSQLite(t)
		db.SetMaxOpenConns(1) // SQLite waits for locks in real time
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		rows := []struct{ group, topic, member string }{
			{group: group, topic: "faxes", member: "m cluster-id=east"},
			{group: group, topic: "faxes", member: "m cluster-id=east"},
			{group: group, topic: "telexes", member: "m cluster-id=east"},
			{group: group, topic: "refunds", member: "kept"},
			{group: "other", topic: "faxes", member: "kept cluster-id=east"},
		}
		for i, row := range rows {
			_, err := db.Exec("INSERT INTO assignkit_offsets"+
				" VALUES ($1, $2, $3, 3, 50, NULL, $4, 1, CURRENT_TIMESTAMP, NULL)",
				row.group, row.topic, i, row.member)
			if err != nil {
				t.Fatal(err)
			}
		}

		cluster := sim.New(t, sim.Options{})
		defer time.Sleep(5 * time.Minute) // let goroutines finish their backoff
		defer cluster.Close()
		cluster.CreateTopic("orders", 1)
		cluster.Produce(orders(0), 8)
		cluster.SetCommitted(group, orders(0), 7, "")

		for _, want := range []string{"offsets of telexes", "If telexes is retired"} {
			err := storeOneRecord(t, cluster, store, group)
			statement := remove.FindString(fmt.Sprint(err))
			if !errors.Is(err, callbacks.ErrMisconfigured) || statement == "" || !strings.Contains(err.Error(), want) {
				t.Fatalf("Run = %v, want ErrMisconfigured with a DELETE statement and %q", err, want)
			}
			db.exec(t, statement)
		}

		err := storeOneRecord(t, cluster, store, group)
		if err != nil {
			t.Fatalf("Run after the statements = %v, want no error", err)
		}

		db.wantNumber(t, "SELECT next_offset FROM assignkit_offsets WHERE topic = 'orders'", 8)
		db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets WHERE member LIKE 'kept%'", 2)
		db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets", 3)
		db.wantEachOnce(t, 1)
	})
}

// storeOneRecord runs a consumer of orders until it has stored a record, and
// returns Run's error.
func storeOneRecord(t *testing.T, cluster *sim.Cluster, store *sqlstate.Store, group string) error {
	conf := sarama.NewConfig()
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = cluster.NewClient("member")
	m := store.Member()
	c := newConsumer(t, consumer.Config{
		Brokers: []string{sim.Bootstrap}, Group: group, Topics: []string{"orders"},
		Callbacks: m, Sarama: conf, Logger: slog.New(slog.DiscardHandler),
	})

	ctx, stop := context.WithTimeout(t.Context(), embeddedtest.Patience)
	defer stop()
	return c.Run(c.CloseOn(ctx, nil), func(ctx context.Context, record *consumer.Message) error {
		defer stop()
		return m.Do(ctx, record, func(tx *sql.Tx) error { return insert(tx, "0", record.Offset) })
	})
}
