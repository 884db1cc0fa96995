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

func TestSourceOfAStoredOffset(t *testing.T) {
	const (
		topic1  = " topic-id=AQAAAAAAAAAAAAAAAAAAAA"
		east    = "m cluster-id=east"
		refused = -1
	)
	each(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		for name, c := range map[string]struct {
			member, cluster string
			topic           byte
			committed, want int64
		}{
			"the same topic":                   {east + topic1, "east", 1, 0, 50},
			"recreated":                        {east + topic1, "east", 2, 50, 0},
			"a mirror with the group's offset": {east + topic1, "west", 2, 50, 50},
			"a mirror with another offset":     {east + topic1, "west", 2, 40, refused},
			"a mirror without an offset":       {east + topic1, "west", 2, 0, refused},
			"a mirror with the same topic id":  {east + topic1, "west", 1, 0, 50},
			"a mirror without topic ids":       {east, "west", 0, 40, refused},
			"an older member's row":            {"m" + topic1, "east", 1, 0, 50},
			"that row, and another topic id":   {"m" + topic1, "east", 2, 0, refused},
			"a cluster id with odd characters": {"m cluster-id=a%20b" + topic1, "a b", 2, 0, 0},
		} {
			db.exec(t, "DELETE FROM assignkit_offsets")
			_, err := db.Exec("INSERT INTO assignkit_offsets"+
				" VALUES ('o''hare', 'orders', 0, 3, 50, NULL, $1, 1, CURRENT_TIMESTAMP, NULL)", c.member)
			if err != nil {
				t.Fatal(err)
			}
			claim := func() (callbacks.Start, error) {
				a := assignment(orders(0))
				a.Group = "o'hare"
				a.ClusterID = c.cluster
				a.TopicIDs = map[string][16]byte{"orders": {c.topic}}
				if c.committed > 0 {
					a.Committed[orders(0)] = callbacks.Offset{Offset: c.committed}
				}
				err := store.Member().Assigned(t.Context(), a)
				return a.End()[orders(0)], err
			}
			got, err := claim()
			if c.want == refused {
				epoch := db.number(t, "SELECT epoch FROM assignkit_offsets")
				if !errors.Is(err, callbacks.ErrMisconfigured) || epoch != 3 {
					t.Fatalf("%s: %v at epoch %d, want ErrMisconfigured at epoch 3", name, err, epoch)
				}
				statement := remedy
				c.want = 50
				if c.cluster == "east" {
					statement, c.want = startOver, 0
				}
				db.exec(t, statement.FindString(err.Error()))
				got, err = claim()
			}
			if err != nil || got != fromOffset(c.want) {
				t.Errorf("%s: starts at %+v, %v; want offset %d", name, got, err, c.want)
			}
			// Older members read the topic id at the column's end.
			readable := "SELECT count(*) FROM assignkit_offsets WHERE member LIKE '% topic-id=______________________'"
			if c.topic != 0 && db.number(t, readable) != 1 {
				t.Errorf("%s: the member column does not end with the topic id", name)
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

// TestSeededMove checks that a move never repeats or skips a record. The group
// may stop instead, and then goes on once an operator has followed the error.
func TestSeededMove(t *testing.T) {
	for seed := range tune.Cases(200) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		f := failover{
			Protocol: consumer.GroupProtocolConsumer, Members: 1 + random.IntN(2), Stopped: random.IntN(2) == 0,
			Shift: 7 * random.Int64N(2), Copied: random.IntN(4) > 0, Stale: 2 * (random.Int64N(3) / 2),
		}
		if random.IntN(2) == 0 {
			f.Protocol, f.NoIDs = consumer.GroupProtocolClassic, random.IntN(3) == 0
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
	db.results(t)
	store := db.store(t, sqlstate.Config{})
	o := sim.Options{Kafka24: f.NoIDs}
	first := sim.New(t, o)
	defer time.Sleep(5 * time.Minute) // let goroutines finish their backoff
	defer first.Close()
	mirror := first.NewNeighbour(o)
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
	db.once(t, 20)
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
		t.Fatalf("Run: %v, want ErrMisconfigured unless the copied offsets equal the stored ones", err)
	}
	if err != nil {
		db.once(t, 20)
		db.exec(t, remedy.FindString(err.Error()))
		db.exec(t, fmt.Sprint("UPDATE assignkit_offsets SET next_offset = next_offset + ", f.Shift))
		stop = f.start(t, first, store, shifts)
		time.Sleep(time.Minute)
		err = stop()
	}
	if err != nil {
		t.Errorf("Run: %v, want nil", err)
	}
	db.once(t, 30)
}

// start runs the group. Its results name each record by its original offset.
func (f failover) start(
	t *testing.T, cluster *sim.Cluster, store *sqlstate.Store, shifts map[sim.RecordID]int64,
) (stop func() error) {
	var consumers []*consumer.Consumer
	for n := range f.Members {
		conf, m := sarama.NewConfig(), store.Member()
		conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, cluster.NewClient(strconv.Itoa(n))
		c, err := consumer.New(consumer.Config{
			Brokers: []string{sim.Bootstrap}, Group: "test", Topics: []string{"orders"}, GroupProtocol: f.Protocol,
			Callbacks: m, RetryAssign: true, Sarama: conf, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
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

// The store has offset 50 of orders-0. The member gets a partition without a row.
func TestNewRowBesideAnotherCluster(t *testing.T) {
	const refused, none = -1, -2
	rename := regexp.MustCompile(`UPDATE \S+ SET member = '', topic = [^;]*;`)
	forget := regexp.MustCompile(`UPDATE \S+ SET member = replace[^;]*;`)
	each(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		for name, c := range map[string]struct {
			group, cluster, topic string
			committed, want       int64
			remedy                *regexp.Regexp
			afterRemedy           callbacks.Start
		}{
			"a renamed mirror":           {"test", "west", "a.orders", 1, refused, rename, fromOffset(50)},
			"that, without an offset":    {"test", "west", "a.orders", none, refused, rename, fromOffset(50)},
			"a mirror with another name": {"test", "west", "copy", 1, refused, rename, fromOffset(50)},
			"an old topic of its own":    {"test", "west", "refunds", 7, refused, forget, fromOffset(7)},
			"that, with orders retired":  {"test", "west", "refunds", 7, refused, remove, fromOffset(7)},
			"a new topic":                {"test", "west", "refunds", none, none, nil, callbacks.Start{}},
			"that, at offset 0":          {group: "test", cluster: "west", topic: "refunds"},
			"the same cluster":           {group: "test", cluster: "east", topic: "a.orders", committed: 7, want: 7},
			"another group's first use":  {group: "other", cluster: "west", topic: "a.orders", committed: 7, want: 7},
		} {
			db.exec(t, "DELETE FROM assignkit_offsets")
			db.exec(t, "INSERT INTO assignkit_offsets"+
				" VALUES ('test', 'orders', 0, 3, 50, NULL, 'm cluster-id=east', 1, CURRENT_TIMESTAMP, NULL)")
			p := strategy.TopicPartition{Topic: c.topic}
			claim := func() (callbacks.Start, error) {
				a := assignment(p)
				a.Group = c.group
				a.ClusterID = c.cluster
				if c.committed != none {
					a.Committed[p] = callbacks.Offset{Offset: c.committed}
				}
				err := store.Member().Assigned(t.Context(), a)
				return a.End()[p], err
			}
			got, err := claim()
			want := earliest
			switch {
			case c.want == refused:
				rows := db.number(t, "SELECT count(*) FROM assignkit_offsets")
				if !errors.Is(err, callbacks.ErrMisconfigured) || rows != 1 {
					t.Fatalf("%s: %v with %d rows, want ErrMisconfigured with 1", name, err, rows)
				}
				db.exec(t, c.remedy.FindString(err.Error()))
				got, err = claim()
				want = c.afterRemedy
			case c.want != none:
				want = fromOffset(c.want)
			}
			if err != nil || got != want {
				t.Errorf("%s: starts at %+v, %v; want %+v", name, got, err, want)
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
		db.results(t)
		store := db.store(t, sqlstate.Config{})
		for i, row := range []struct{ group, topic, member string }{
			{group, "faxes", "m cluster-id=east"},
			{group, "faxes", "m cluster-id=east"},
			{group, "telexes", "m cluster-id=east"},
			{group, "refunds", "kept"},
			{"other", "faxes", "kept cluster-id=east"},
		} {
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
				t.Fatalf("Run: %v, want ErrMisconfigured with a DELETE statement and %q", err, want)
			}
			db.exec(t, statement)
		}
		err := storeOneRecord(t, cluster, store, group)
		if err != nil {
			t.Fatalf("Run after the statements: %v, want nil", err)
		}
		for query, want := range map[string]int64{
			"SELECT next_offset FROM assignkit_offsets WHERE topic = 'orders'": 8,
			"SELECT count(*) FROM assignkit_offsets WHERE member LIKE 'kept%'": 2,
			"SELECT count(*) FROM assignkit_offsets":                           3,
		} {
			got := db.number(t, query)
			if got != want {
				t.Errorf("%s = %d, want %d", query, got, want)
			}
		}
		db.once(t, 1)
	})
}

// storeOneRecord runs a consumer of orders until it has stored a record, and
// returns Run's error.
func storeOneRecord(t *testing.T, cluster *sim.Cluster, store *sqlstate.Store, group string) error {
	conf := sarama.NewConfig()
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = cluster.NewClient("member")
	m := store.Member()
	c, err := consumer.New(consumer.Config{
		Brokers: []string{sim.Bootstrap}, Group: group, Topics: []string{"orders"},
		Callbacks: m, Sarama: conf, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), embeddedtest.Patience)
	defer stop()
	return c.Run(c.CloseOn(ctx, nil), func(ctx context.Context, record *consumer.Message) error {
		defer stop()
		return m.Do(ctx, record, func(tx *sql.Tx) error { return insert(tx, "0", record.Offset) })
	})
}
