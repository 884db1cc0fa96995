//go:build kafka && soak && linux

package soak

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

const (
	topic, group = "soak", "soak"

	roleVariable = "SOAK_ROLE" // passes a member's configuration as JSON
	dirVariable  = "SOAK_DIR"
	pidFile      = "plugin.pid"  // holds the pid of the plugin process that was called last
	trapFile     = "plugin.trap" // if this file exists, the next Assign removes it and kills the plugin

	revokeTimeout = 10 * time.Second

	cutSignal     = unix.SIGUSR1 // cuts a member's network
	restoreSignal = unix.SIGUSR2
)

// TestMain lets the test binary serve as a member and as the plugin.
func TestMain(m *testing.M) {
	switch dir := os.Getenv(dirVariable); {
	case os.Getenv("ASSIGNKIT_PLUGIN") != "":
		plugin.Serve(mortal{dir})
	case os.Getenv(roleVariable) != "":
		runtime.MemProfileRate = 16 << 10 // the default rate takes too few samples of such a small heap
		var r role
		must(json.Unmarshal([]byte(os.Getenv(roleVariable)), &r))
		must(r.consume(dir))
	default:
		m.Run()
	}
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// now reads the monotonic clock, which all processes on the machine share.
func now() time.Duration {
	var t unix.Timespec
	must(unix.ClockGettime(unix.CLOCK_MONOTONIC, &t))
	return time.Duration(t.Nano())
}

// A journal is a log file of events. It is unbuffered, so its entries survive
// SIGKILL. It is safe for concurrent use.
type journal struct{ file *os.File }

func newJournal(dir, name string) journal {
	file, err := os.OpenFile(filepath.Join(dir, name+".jsonl"), os.O_CREATE|os.O_EXCL|os.O_WRONLY|os.O_APPEND, 0o600)
	must(err)
	return journal{file}
}

func (j journal) add(e entry) {
	e.At = cmp.Or(e.At, now())
	must(json.NewEncoder(j.file).Encode(e))
}

// mortal is the sticky assignor in a plugin that can be made to die in the middle of a call.
type mortal struct{ dir string }

func (mortal) Name() string { return "mortal" }

func (m mortal) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	must(os.WriteFile(filepath.Join(m.dir, pidFile), []byte(strconv.Itoa(os.Getpid())), 0o600))
	if os.Remove(filepath.Join(m.dir, trapFile)) == nil {
		must(unix.Kill(os.Getpid(), unix.SIGKILL))
	}
	return sticky.Assignor{}.Assign(ctx, g)
}

// A role is the configuration of a member's process.
type role struct {
	Name     string
	Instance string        // "" for a dynamic member
	Resident bool          // the member is never restarted, and measures its resource usage
	Workers  int           // if not 0, the member also uses OnPrepare and deferred acknowledgements
	WarmUp   time.Duration // duration of OnPrepare; 0 means random, up to 3 s
	Brokers  []string
	Protocol consumer.GroupProtocol
	Lock     string // the plugin's lock file; only the classic protocol uses a plugin
}

// consume runs a member until standard input ends.
func (r role) consume(dir string) error {
	j := newJournal(dir, r.Name)
	var assignors []strategy.Assignor
	if r.Protocol == consumer.GroupProtocolClassic {
		catalog, err := plugin.Open(plugin.Config{Lock: r.Lock})
		if err != nil {
			return err
		}
		defer catalog.Close()
		assignor, err := catalog.Load("mortal")
		if err != nil {
			return err
		}
		assignors = append(assignors, strategy.Fallback(strategy.Cooperative(assignor), sticky.Assignor{}))
	}
	conf := sarama.NewConfig()
	conf.ClientID, conf.Consumer.MaxWaitTime = r.Name, 5*time.Second
	network := newNetwork(conn.DialerOf(conf))
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, network
	c, err := consumer.New(consumer.Config{
		Brokers: r.Brokers, Group: group, Topics: []string{topic}, InstanceID: r.Instance, Sarama: conf,
		GroupProtocol: r.Protocol, Assignors: assignors,
		CommitInterval: 5 * time.Second, RevokeTimeout: revokeTimeout, Workers: r.Workers,
		Callbacks: r.callbacks(j, network), Observer: r.observer(j),
	})
	if err != nil {
		return err
	}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		c.Stop()
	}()
	if r.Resident {
		go r.measure(j, c, dir)
	}
	return c.Run(context.Background(), r.handler(j))
}

// A network is a member's dialer, which the stage cuts and restores with
// signals. A cut closes all connections, and makes dials fail.
type network struct{ gate atomic.Pointer[conn.Gate] }

func newNetwork(dialer conn.Dialer) *network {
	n := &network{}
	n.gate.Store(conn.NewGate(dialer))

	signals := make(chan os.Signal, 2)
	signal.Notify(signals, cutSignal, restoreSignal)
	go func() {
		for s := range signals {
			if s == cutSignal {
				n.gate.Load().Shut(errors.New("the network is cut"))
			} else {
				n.gate.Store(conn.NewGate(dialer))
			}
		}
	}()
	return n
}

func (n *network) Dial(kind, addr string) (net.Conn, error) { return n.gate.Load().Dial(kind, addr) }

func (n *network) DialContext(ctx context.Context, kind, addr string) (net.Conn, error) {
	return n.gate.Load().DialContext(ctx, kind, addr)
}

func (n *network) isCut() bool { return n.gate.Load().Cause() != nil }

// handler returns a handler that waits for the duration given in the record's
// value.
func (r role) handler(j journal) consumer.Handler {
	return func(ctx context.Context, m *consumer.Message) (err error) {
		e := entry{Kind: handled, Member: r.Name, Partition: m.Partition, Offset: m.Offset, Began: now()}
		e.Key, e.Parallel = string(m.Key), r.Workers > 0
		var work time.Duration
		if _, err := fmt.Sscanf(string(m.Value), "%d %d", &e.Record, &work); err != nil {
			return err
		}
		if e.Parallel {
			work = cmp.Or(work, rand.N(time.Second)) // so that records are in flight when partitions move
			if rand.N(2) == 0 {
				ack := m.Defer()
				time.AfterFunc(work, func() { ack(j.addDeferred(ctx, e)) })
				return nil
			}
		}
		if work > 0 {
			select {
			case <-time.After(work):
			case <-ctx.Done():
				e.Kind, err = cancelled, ctx.Err()
			}
		}
		j.add(e)
		return err
	}
}

// addDeferred logs a record whose acknowledgement was deferred, unless its
// context has ended. It reads the clock first, because the partition may be
// revoked right after the context check.
func (j journal) addDeferred(ctx context.Context, e entry) error {
	e.At, e.Deferred = now(), true
	if err := ctx.Err(); err != nil {
		j.add(entry{Kind: noted, Member: e.Member, Text: "deferred record given up"})
		return err
	}
	j.add(e)
	return nil
}

func (r role) callbacks(j journal, network *network) callbacks.Funcs {
	add := func(kind string, e callbacks.Event, list []strategy.TopicPartitions) error {
		for p := range callbacks.Each(list) {
			j.add(entry{
				Kind: kind, Member: r.Name, Partition: p.Partition, Generation: e.Generation,
				Instance: r.Instance, Parallel: r.Workers > 0, CutOff: network.isCut(),
			})
		}
		return nil
	}
	funcs := callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error { return add(assigned, a.Event, a.Added) },
		OnRevoke: func(_ context.Context, v *callbacks.Revocation) error { return add(revoked, v.Event, v.Removed) },
		OnLost:   func(_ context.Context, l *callbacks.Loss) error { return add(lost, l.Event, l.Removed) },
	}
	if r.Workers == 0 {
		return funcs
	}
	funcs.OnPrepare = func(ctx context.Context, p *callbacks.Preparation) error {
		j.add(entry{Kind: prepared, Member: r.Name, Partition: p.Partition.Partition})
		select {
		case <-time.After(cmp.Or(r.WarmUp, rand.N(3*time.Second))):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	funcs.OnDiscard = func(_ context.Context, p *callbacks.Preparation) error {
		j.add(entry{Kind: discarded, Member: r.Name, Partition: p.Partition.Partition})
		return nil
	}
	return funcs
}

func (r role) observer(j journal) consumer.ObserverFunc {
	return func(e consumer.Event) {
		switch e := e.(type) {
		case consumer.RebalanceEnded:
			j.add(entry{Kind: rebalanced, Member: r.Name, Generation: e.Generation})
		case consumer.AssignorFailed, consumer.CoordinatorLost, consumer.CommitFailed, consumer.FetchRestarted,
			consumer.GroupTrouble:
			j.add(entry{Kind: noted, Member: r.Name, Text: fmt.Sprintf("%T", e)})
		// These events should never occur in this test.
		case consumer.OffsetOutOfRange, consumer.HandlerFailed, consumer.TopicRecreated:
			j.add(entry{Kind: failed, Member: r.Name, Text: fmt.Sprintf("%T%+v", e, e)})
		}
	}
}

// measure samples the process's resource usage every ten seconds. Every five
// minutes it writes pprof profiles, so that a leak can be located without a
// second run.
func (r role) measure(j journal, c *consumer.Consumer, dir string) {
	for i := 1; ; i++ {
		time.Sleep(10 * time.Second)
		runtime.GC()
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		open, err := os.ReadDir("/proc/self/fd")
		must(err)
		statm, err := os.ReadFile("/proc/self/statm")
		must(err)
		var size, pages, owned int64
		_, err = fmt.Sscan(string(statm), &size, &pages)
		must(err)
		for range callbacks.Each(c.Owned()) {
			owned++
		}
		j.add(entry{Kind: sampled, Member: r.Name, Gauges: map[string]int64{
			heap: int64(memory.HeapAlloc >> 10), rss: pages * int64(os.Getpagesize()) >> 10,
			goroutines: int64(runtime.NumGoroutine()), descriptors: int64(len(open)), partitions: owned,
		}})
		if i%30 != 0 {
			continue
		}
		for _, name := range []string{"heap", "goroutine"} {
			file, err := os.Create(filepath.Join(dir, fmt.Sprintf("%s.%s.%03dm.prof", r.Name, name, i/6)))
			must(err)
			must(errors.Join(pprof.Lookup(name).WriteTo(file, 0), file.Close()))
		}
	}
}
