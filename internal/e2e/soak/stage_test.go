//go:build kafka && soak && linux

package soak

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/subprocess"
	"github.com/assignkit/assignkit/plugin"
)

const (
	firstPartitions = 15
	perSecond       = 60 // records produced per second
	keys            = 4  // distinct keys per partition
	workers         = 16
	patience        = 3 * time.Minute
)

// A stage is the cluster, the members' processes and the producer.
type stage struct {
	t         *testing.T
	dir, lock string
	protocol  consumer.GroupProtocol
	journal   journal
	cluster   *kafkatest.Cluster
	client    *kafkatest.Client
	members   map[string]*process // keyed by a member name that stays the same across restarts
	starts    int

	partitions atomic.Int32
	serial     atomic.Int64
}

type process struct {
	subprocess.Process
	name    string
	workers int
}

func newStage(t *testing.T, dir string, protocol consumer.GroupProtocol) *stage {
	t.Setenv(dirVariable, dir)
	s := &stage{t: t, dir: dir, protocol: protocol, journal: newJournal(dir, "stage"), members: map[string]*process{}}
	if protocol == consumer.GroupProtocolClassic {
		s.lock = lockPlugin(t)
	}
	s.cluster = kafkatest.Start(t, kafkatest.Config{Brokers: 3, Properties: map[string]string{
		"min.insync.replicas": "2",
		// These settings reduce the CPU use of idle brokers, and keep brokers
		// from timing out on a busy machine.
		"broker.heartbeat.interval.ms":       "2000",
		"broker.session.timeout.ms":          "15000",
		"controller.quorum.fetch.timeout.ms": "5000",
		"metadata.max.idle.interval.ms":      "5000",
		"replica.fetch.wait.max.ms":          "5000",
	}})
	s.client = s.cluster.Client()
	s.client.Create(t, topic, firstPartitions)
	s.partitions.Store(firstPartitions)
	return s
}

// lockPlugin installs a copy of this binary as the plugin and returns its lock file.
func lockPlugin(t *testing.T) string {
	dir := t.TempDir()
	binary, err := os.ReadFile("/proc/self/exe")
	must(err)
	path, file := filepath.Join(dir, "assignor-mortal"), filepath.Join(dir, plugin.DefaultLock)
	must(os.WriteFile(path, binary, 0o700))
	locked, err := plugin.Describe(t.Context(), plugin.Config{StartTimeout: patience, CallTimeout: patience}, path, dirVariable)
	must(err)
	var lock plugin.Lock
	lock.Add(locked)
	must(lock.Write(file))
	return file
}

func (s *stage) note(what string) {
	s.t.Logf("%s %s", time.Now().Format(time.TimeOnly), what)
	s.journal.add(entry{Kind: noted, Text: what})
}

// fail writes a failure to the journal, to be reported at the end. The run
// continues.
func (s *stage) fail(format string, args ...any) {
	s.journal.add(entry{Kind: failed, Text: fmt.Sprintf(format, args...)})
}

func (s *stage) await(what string, done func() bool) {
	if !poll.Within(patience, time.Second, done) {
		s.fail("waited %v for %s", patience, what)
	}
}

// start starts a member and waits until it has been assigned partitions. On
// each restart, the member alternates between running with and without workers.
func (s *stage) start(slot string) {
	r := roles[slot]
	if last := s.members[slot]; last != nil {
		r.Workers = workers - last.workers
	}
	s.launch(slot, r, assigned)
}

// launch starts a member and waits until its journal has an entry of the given
// kind.
func (s *stage) launch(slot string, r role, kind string) {
	s.starts++
	r.Protocol = s.protocol
	r.Name = fmt.Sprintf("%s.%d", slot, s.starts)
	r.Brokers = s.cluster.Addrs()
	r.Lock = s.lock
	text, err := json.Marshal(r)
	must(err)
	log, err := os.Create(filepath.Join(s.dir, r.Name+".log"))
	must(err)
	defer log.Close()
	p := &process{name: r.Name, workers: r.Workers}
	p.Cmd = exec.Command("/proc/self/exe")
	p.Cmd.Env, p.Cmd.Stderr = append(os.Environ(), roleVariable+"="+string(text)), log
	p.OnUnexpectedExit = func(err error) { s.fail("%s ended by itself: %v; see its log", p.name, err) }
	must(p.Start())
	s.t.Cleanup(func() { p.Kill() })
	s.members[slot] = p
	s.awaitEntry(p, kind, 0)
}

// countEntries counts the entries of a kind in a member's journal.
func (s *stage) countEntries(p *process, kind string) int {
	text, _ := os.ReadFile(filepath.Join(s.dir, p.name+".jsonl"))
	return bytes.Count(text, fmt.Appendf(nil, `"kind":%q`, kind))
}

// awaitEntry waits until a member's journal has more than n entries of a kind.
func (s *stage) awaitEntry(p *process, kind string, n int) {
	s.await("partitions "+kind+" on "+p.name, func() bool { return s.countEntries(p, kind) > n })
}

func (s *stage) stop(slot string) {
	p := s.members[slot]
	err := p.Stop(patience)
	if err != nil {
		s.fail("%s did not close cleanly: %v; see its log", p.name, err)
	}
	if errors.Is(err, subprocess.ErrKilled) {
		s.journal.add(entry{Kind: killed, Member: p.name})
	}
}

func (s *stage) kill(slot string) {
	p := s.members[slot]
	p.Kill()
	s.journal.add(entry{Kind: killed, Member: p.name})
}

func (s *stage) signal(p *process, signal os.Signal) {
	if err := p.Cmd.Process.Signal(signal); err != nil {
		s.fail("signalling %s: %v", p.name, err)
	}
}

// produce writes records until stop is called. It writes in bursts, because
// fewer requests cost the brokers less.
func (s *stage) produce() (stop func()) {
	var quit atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(3 * time.Second); !quit.Load(); <-tick {
			s.send(3*perSecond, 0)
		}
	})
	stop = func() {
		quit.Store(true)
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// send spreads n records over the partitions. Each keeps its handler busy for the given time.
func (s *stage) send(n int64, work time.Duration) {
	var batch []*sarama.ProducerMessage
	last := s.serial.Add(n)
	for id := last - n + 1; id <= last; id++ {
		batch = append(batch, &sarama.ProducerMessage{
			Topic: topic, Partition: int32(id % int64(s.partitions.Load())), Offset: -1, Metadata: id,
			Key:   sarama.StringEncoder(strconv.FormatInt(id/int64(s.partitions.Load())%keys, 10)),
			Value: sarama.StringEncoder(fmt.Sprintf("%-80d %19d", id, work)),
		})
	}
	s.client.Producer.SendMessages(batch) // records that fail keep their offset of -1
	for _, m := range batch {
		if m.Offset < 0 {
			s.journal.add(entry{Kind: noted, Text: "record not acknowledged"})
			continue
		}
		s.journal.add(entry{Kind: produced, Partition: m.Partition, Offset: m.Offset, Record: m.Metadata.(int64)})
	}
}

// replicated reports whether all replicas are in sync, so that the next broker
// can be stopped safely.
func (s *stage) replicated() bool {
	for _, name := range []string{topic, "__consumer_offsets"} {
		if s.client.RefreshMetadata(name) != nil {
			return false
		}
		list, _ := s.client.Partitions(name)
		for _, p := range list {
			if replicas, _ := s.client.InSyncReplicas(name, p); len(replicas) < 3 {
				return false
			}
		}
	}
	return true
}
