//go:build kafka && soak && linux

package soak

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

var (
	duration = flag.Duration("duration", time.Hour, "how long the group is disturbed; a round takes about five minutes at least")
	protocol = flag.String("protocol", "both", "classic, consumer, or both, which run in turn and share the duration")
	journals = flag.String("journals", "", "a new directory for journals, logs and profiles (default: a temporary one, which is kept)")
	rejudge  = flag.Bool("rejudge", false, "run nothing, and judge what an earlier run left in -journals")
)

// roundTime is the duration of one round of restarts, kills and other
// disruptions.
const roundTime = 450 * time.Second

var (
	// slots names the members. The first member leads the group, and so runs
	// the assignor plugin.
	slots = []string{"resident-a", "resident-b", "dynamic-a", "dynamic-b", "static"}
	roles = map[string]role{
		"resident-a": {Resident: true}, "resident-b": {Resident: true, Workers: workers},
		"dynamic-b": {Workers: workers}, "static": {Instance: "static"},
	}
)

var protocols = map[string][]consumer.GroupProtocol{
	"classic":  {consumer.GroupProtocolClassic},
	"consumer": {consumer.GroupProtocolConsumer},
	"both":     {consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer},
}

func TestSoak(t *testing.T) {
	chosen := protocols[*protocol]
	if chosen == nil {
		t.Fatalf("invalid -protocol %q; use classic, consumer or both", *protocol)
	}
	dir, err := filepath.Abs(*journals)
	switch {
	case err != nil:
	case *rejudge && *journals == "":
		t.Fatal("-rejudge needs -journals")
	case *journals == "":
		dir, err = os.MkdirTemp("", "soak-")
	case !*rejudge:
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range chosen {
		t.Run(string(p), func(t *testing.T) {
			soak(t, filepath.Join(dir, string(p)), p, *duration/time.Duration(len(chosen)))
		})
	}
}

// soak runs one group on its own cluster, then checks the journals for faults.
func soak(t *testing.T, dir string, p consumer.GroupProtocol, d time.Duration) {
	t.Logf("journals are in %s", dir)
	if !*rejudge {
		must(os.Mkdir(dir, 0o700))
		newStage(t, dir, p).run(d)
	}
	entries, err := readJournals(dir)
	if err != nil {
		t.Fatal(err)
	}
	v := judge(entries)
	fmt.Print(v.report())
	if n := len(v.faults); n > 0 {
		t.Errorf("%d faults, beginning with:\n%s", n, strings.Join(v.faults[:min(n, 20)], "\n"))
	}
}

func (s *stage) run(d time.Duration) {
	stop := s.produce()
	for _, slot := range slots {
		s.start(slot)
	}
	steps := []func(round int){
		s.rollMembers, s.moveBacklog, s.grow, s.killMember, s.cutNetwork, s.slowHandlers, s.callOffMoves,
	}
	if s.protocol == consumer.GroupProtocolClassic {
		steps = append(steps, s.killPlugin)
	}
	steps = append(steps, s.disturbBrokers)
	n, began := len(steps)*max(1, int(d/roundTime)), time.Now()
	for i := range n {
		steps[i%len(steps)](i / len(steps))
		time.Sleep(time.Until(began.Add(d * time.Duration(i+1) / time.Duration(n))))
	}
	stop()
	for p, end := range s.awaitCommits() {
		s.journal.add(entry{Kind: logEnd, Partition: p, Offset: end})
	}
	for _, slot := range slots {
		s.stop(slot)
	}
	if err := s.journalCommits(s.cluster.Client()); err != nil {
		s.fail("reading the commits: %v", err)
	}
}

func (s *stage) restart(slot string) {
	s.note("member restarted")
	s.stop(slot)
	s.start(slot)
}

func (s *stage) rollMembers(int) {
	for _, slot := range slots {
		if !roles[slot].Resident {
			s.restart(slot)
		}
	}
}

// grow adds a partition. The producer writes to it before the group discovers
// it.
func (s *stage) grow(int) {
	s.note("partition added")
	n := s.partitions.Load() + 1
	if err := s.cluster.Client().Admin.CreatePartitions(topic, n, nil, false); err != nil {
		s.fail("adding a partition: %v", err)
		return
	}
	s.client.Await(s.t, topic, n)
	s.partitions.Store(n)
}

// killMember kills and restarts the static member and a dynamic member. The
// dynamic member's session has to expire. With the classic protocol, the
// restarted static member takes over at once. With the consumer protocol, its
// old session has to expire too.
func (s *stage) killMember(int) {
	for _, slot := range []string{"static", "dynamic-a"} {
		s.note("member killed")
		s.kill(slot)
		s.start(slot)
	}
}

// cutNetwork cuts a member off until the others have taken over its partitions
// and committed later offsets. The member must then rejoin, and must not commit
// its stale offsets.
func (s *stage) cutNetwork(int) {
	s.note("member cut off")
	p := s.members["dynamic-b"]
	losses := s.countEntries(p, lost)
	s.signal(p, cutSignal)
	s.awaitEntry(p, lost, losses)
	s.awaitCommits()

	assignments := s.countEntries(p, assigned)
	s.signal(p, restoreSignal)
	s.awaitEntry(p, assigned, assignments)
}

// slowHandlers moves partitions while all handlers are busy. In even rounds the
// handlers outlast the revoke timeout. In odd rounds they finish before it.
func (s *stage) slowHandlers(round int) {
	work := []time.Duration{2 * revokeTimeout, revokeTimeout * 8 / 10}[round%2]
	s.note(fmt.Sprintf("all handlers blocked for %v", work))
	s.send(int64(s.partitions.Load()), work)
	s.restart("dynamic-b")
}

// moveBacklog adds a member with workers while the other members have a
// backlog. Commits then list records that were finished out of order.
func (s *stage) moveBacklog(int) {
	s.note("member with workers joined during a backlog")
	s.stop("dynamic-b")
	s.send(30*keys*int64(s.partitions.Load()), 0)
	s.launch("dynamic-b", role{Workers: workers}, assigned)
}

// callOffMoves stops a new member while its OnPrepare callback is running.
func (s *stage) callOffMoves(int) {
	s.note("member stopped during OnPrepare")
	s.stop("dynamic-a")
	s.launch("dynamic-a", role{Workers: workers, WarmUp: time.Minute}, prepared)
	s.restart("dynamic-a")
}

// killPlugin kills the leader's plugin process while it is idle. It then kills
// the replacement process during a call of Assign.
func (s *stage) killPlugin(int) {
	text, _ := os.ReadFile(filepath.Join(s.dir, pidFile))
	pid, _ := strconv.Atoi(string(text))
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for _, p := range s.members { // the pid may have been reused, so kill it only if its parent is a member
		isParent := strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", p.Cmd.Process.Pid))
		if isParent && syscall.Kill(pid, syscall.SIGKILL) == nil {
			s.note("plugin killed while idle")
		}
	}
	trap := filepath.Join(s.dir, trapFile)
	must(os.WriteFile(trap, nil, 0o600))
	s.restart("dynamic-a")
	if os.Remove(trap) == nil {
		s.fail("the plugin was not asked again after it had been killed")
		return
	}
	s.note("plugin killed during Assign")
}

// disturbBrokers kills the group's coordinator in every second round, and restarts all brokers in every fourth.
func (s *stage) disturbBrokers(round int) {
	back := func(id int) {
		s.cluster.Restart(id)
		s.await("replicas to catch up", s.replicated)
	}
	if round%2 == 0 {
		coordinator, err := s.cluster.Client().Coordinator(group)
		if err != nil {
			s.fail("finding the coordinator: %v", err)
			return
		}
		s.note("coordinator's broker killed")
		s.stop("dynamic-b") // the restarted member has to join while the group has no coordinator
		s.cluster.Kill(int(coordinator.ID()))
		s.start("dynamic-b")
		s.note("member restarted")
		back(int(coordinator.ID()))
	}
	if round%4 == 0 {
		for id := range 3 {
			s.note("broker restarted")
			s.cluster.Stop(id)
			back(id)
		}
	}
}
