//go:build kafka

package transact_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

var (
	onceTime     = flag.Duration("once", 0, "how long processes and brokers are killed in TestKafkaOnce, at least until each kind of thing has happened")
	onceRecords  = flag.Int("once-records", 5_000, "how many records are read in TestKafkaOnce, at least")
	onceBrokers  = flag.Int("once-brokers", 3, "how many brokers there are in TestKafkaOnce: 3, so that coordinators move, or 1, with which Kafka 4.3.1 may lose a marker")
	onceSeed     = flag.Uint64("once-seed", 0, "what happens in TestKafkaOnce; 0 for something new")
	onceNameless = flag.Bool("once-nameless", false, "have members not say who they are in TestKafkaOnce, which it has to find")
)

const inPartitions, outPartitions = 6, 3

// session is the session timeout.
const session = 3 * time.Second

// brokerProperties shorten the brokers' timeouts.
var brokerProperties = map[string]string{
	"group.min.session.timeout.ms":                                "1000",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms": "5000",
}

// realConfig configures a member for fault tests on real brokers.
func realConfig(addrs []string, group, client string) transact.Config {
	conf := kafkatest.ClientConfig()
	conf.ClientID = client
	conf.Producer = sarama.NewConfig().Producer
	conf.Metadata.Retry = sarama.NewConfig().Metadata.Retry
	return transact.Config{
		Consumer: consumer.Config{
			Brokers: addrs, Group: group, Topics: []string{in}, Sarama: conf,
			SessionTimeout: session, RebalanceTimeout: 10 * time.Second, HeartbeatInterval: 500 * time.Millisecond, CloseTimeout: 20 * time.Second,
		},
		// The transaction timeout is longer than any worker is suspended.
		Prefix: group, Interval: 200 * time.Millisecond, Timeout: 10 * time.Second,
	}
}

// TestKafkaOnce kills, suspends and replaces workers, and kills brokers. A
// reader must see each result once.
func TestKafkaOnce(t *testing.T) {
	seed := *onceSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-once %v -once-brokers %d -once-seed %d", *onceTime, *onceBrokers, seed)
	c := kafkatest.Start(t, kafkatest.Config{Brokers: *onceBrokers, Properties: brokerProperties})
	client := c.Client()
	client.ConfigureGroup(t, group, fmt.Sprint("consumer.session.timeout.ms=", session.Milliseconds()),
		"consumer.heartbeat.interval.ms=500")
	client.Create(t, in, inPartitions)
	client.Create(t, out, outPartitions)
	w := write(t, client, *onceRecords)
	x := &chaos{t: t, c: c, rand: rand.New(rand.NewPCG(seed, 0)), dead: -1, workers: make([]*worker, 3), counts: map[string]int{}}
	for i := range x.workers {
		x.start(i)
	}
	x.run(deeds, *onceTime)

	t.Log("the workers change to the consumer protocol")
	for _, w := range x.workers {
		w.stop()
	}
	x.protocol = consumer.GroupProtocolConsumer
	for i := range x.workers {
		x.start(i)
	}
	embeddedtest.Eventually(t, "all workers share the partitions", func() bool {
		g, err := client.DescribeGroup(t.Context(), group)
		return err == nil && g.State == "Stable" && len(g.Members) == len(x.workers)
	})
	if testing.Short() {
		x.run(moves, 0)
	} else {
		x.run(deeds, *onceTime)
	}
	w.stop()
	records := ends(t, client)
	waitAll(t, client, records)
	for _, w := range x.workers {
		w.stop()
	}
	once(t, c.Addrs(), kafkatest.ClientConfig(), records)
	aborted := len(read(t, c.Addrs(), kafkatest.ClientConfig(), sarama.ReadUncommitted))
	total := 0
	for _, n := range records {
		total += n
	}
	t.Logf("%d records; %d results were written, the others of them aborted; %v", total, aborted, x.counts)
}

// chaos injects faults into workers and brokers.
type chaos struct {
	t        *testing.T
	c        *kafkatest.Cluster
	rand     *rand.Rand
	workers  []*worker
	protocol consumer.GroupProtocol // the group protocol that new workers use
	dead     int                    // the killed broker, or -1
	counts   map[string]int
}

// A deed is one kind of fault.
type deed struct {
	name string
	do   func(x *chaos)
}

// moves lists two faults that move partitions. Short test runs use them instead
// of the full list.
var moves = []deed{
	{"a worker is stopped in a transaction", (*chaos).stopInTransaction},
	{"all workers are replaced", (*chaos).replaceWorkers},
}

// deeds lists all faults.
var deeds = append([]deed{
	{"a worker is killed", (*chaos).killWorker},
	{"a worker is stopped", (*chaos).stopWorker},
	{"a broker is killed, or comes back", (*chaos).killBroker},
	{"brokers restart one after another", (*chaos).restartBrokers},
}, moves...)

// run injects each fault once, and then random ones until d has passed.
func (x *chaos) run(deeds []deed, d time.Duration) {
	order := x.rand.Perm(len(deeds))
	for end := time.Now().Add(d); len(order) > 0 || time.Now().Before(end); {
		if len(order) == 0 {
			order = []int{x.rand.IntN(len(deeds))}
		}
		time.Sleep(time.Duration(x.rand.IntN(1000)) * time.Millisecond)
		deed := deeds[order[0]]
		order = order[1:]
		x.t.Log(deed.name)
		x.counts[deed.name]++
		deed.do(x)
	}
	x.rest()
}

func (x *chaos) start(i int) { x.workers[i] = startWorker(x.t, x.c.Addrs(), *onceNameless, x.protocol) }

func (x *chaos) pick() int { return x.rand.IntN(len(x.workers)) }

// expire waits until a suspended worker's session has expired.
func (x *chaos) expire() { time.Sleep(session + time.Duration(x.rand.IntN(1500))*time.Millisecond) }

func (x *chaos) killWorker() {
	i := x.pick()
	x.workers[i].kill()
	x.start(i)
}

func (x *chaos) stopWorker() {
	i := x.pick()
	x.workers[i].signal(syscall.SIGSTOP)
	x.expire()
	x.workers[i].signal(syscall.SIGCONT)
}

func (x *chaos) stopInTransaction() {
	i := x.pick()
	x.workers[i].signal(syscall.SIGUSR1)
	x.workers[i].awaitStop()
	x.expire()
	x.workers[i].signal(syscall.SIGCONT)
}

func (x *chaos) replaceWorkers() {
	for i := range x.workers {
		x.workers[i].stop()
		x.start(i)
	}
}

// killBroker kills a broker, which stays down until the next broker fault. If
// the cluster has only one broker, it restarts immediately.
func (x *chaos) killBroker() {
	if x.dead >= 0 {
		x.rest()
		return
	}
	x.dead = x.rand.IntN(*onceBrokers)
	x.c.Kill(x.dead)
	if *onceBrokers == 1 {
		x.rest()
	}
}

func (x *chaos) restartBrokers() {
	x.rest()
	for i := range min(*onceBrokers, kafkatest.Turns()) {
		x.c.Stop(i)
		x.c.Restart(i)
	}
}

// rest restarts any killed broker.
func (x *chaos) rest() {
	if x.dead >= 0 {
		x.c.Restart(x.dead)
		x.dead = -1
	}
}

// A writer produces records continuously. A broker failure may duplicate some.
type writer struct {
	quit chan struct{}
	done chan struct{}
}

// write produces to each partition in turn, until it is stopped and has written
// the minimum number of records.
func write(t *testing.T, client *kafkatest.Client, least int) *writer {
	w := &writer{quit: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(w.done)
		const chunk, pace = 50, 50 * time.Millisecond
		for n := 0; ; n += chunk {
			p := int32(n / chunk % inPartitions)
			var list []*sarama.ProducerMessage
			for i := range chunk {
				list = append(list, &sarama.ProducerMessage{Topic: in, Partition: p, Key: sarama.StringEncoder(strconv.Itoa(n + i)), Value: sarama.StringEncoder("x")})
			}
			if err := client.Producer.SendMessages(list); err != nil {
				t.Errorf("writing: %v", err)
				return
			}
			select {
			case <-w.quit:
				if n >= least {
					return
				}
			case <-time.After(pace):
			}
		}
	}()
	t.Cleanup(w.stop)
	return w
}

func (w *writer) stop() {
	select {
	case <-w.quit:
	default:
		close(w.quit)
	}
	<-w.done
}

// ends returns the number of records in each input partition.
func ends(t *testing.T, client *kafkatest.Client) map[int32]int {
	t.Helper()
	records := map[int32]int{}
	for p := range int32(inPartitions) {
		n, err := client.GetOffset(in, p, sarama.OffsetNewest)
		if err != nil {
			t.Fatal(err)
		}
		records[p] = int(n)
	}
	return records
}

// waitAll waits until the group has committed all records.
func waitAll(t *testing.T, client *kafkatest.Client, records map[int32]int) {
	t.Helper()
	list := map[string][]int32{in: nil}
	for p := range records {
		list[in] = append(list[in], p)
	}
	var left string
	for deadline := time.Now().Add(4 * embeddedtest.Patience); ; time.Sleep(100 * time.Millisecond) {
		var missing []string
		resp, err := client.Admin.ListConsumerGroupOffsets(group, list)
		if err != nil {
			_ = client.RefreshCoordinator(group)
			missing = append(missing, err.Error())
		}
		for p, n := range records {
			if err == nil && resp.GetBlock(in, p).Offset != int64(n) {
				missing = append(missing, fmt.Sprintf("%d: %d of %d", p, resp.GetBlock(in, p).Offset, n))
			}
		}
		left = strings.Join(missing, ", ")
		if left == "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not all records are committed:%s", left)
		}
	}
}
