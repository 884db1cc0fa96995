package databases

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

const (
	session    = 1500 * time.Millisecond
	partitions = 6
	rounds     = 10
	portions   = 20  // batches produced per round
	portion    = 500 // records per batch
)

// Three processes insert at least 100,000 records, and each round disrupts a
// random one. The process is killed, suspended past its session timeout, or
// suspended in the middle of a batch. Every record must end up with exactly one
// result.
func TestKilledAndSuspendedWorkersStoreEachRecordOnce(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		t.Parallel()
		db.createResults(t)
		db.store(t, sqlstate.Config{})
		options := embedded.Options{Fake: []kfake.Opt{kfake.GroupMinSessionTimeout(session / 2)}}
		c, err := embedded.Start(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if err := c.Create(t.Context(), embedded.Topic{Name: "orders", Partitions: partitions}); err != nil {
			t.Fatal(err)
		}

		f := &fleet{T: t, db: db, cluster: c}
		for range 3 {
			f.begin()
		}

		for round := range rounds {
			f.settle()
			switch round % 3 {
			case 0:
				f.suspendInBatch(round%2 == 0)
			case 1:
				f.kill()
			case 2:
				f.stop()
			}
			f.await("all records are processed", func() bool { return f.processed() == int64(f.produced) })
		}

		f.settle() // a worker that learns of its expiry during shutdown reports a failed commit
		f.end()

		db.wantEachOnce(t, int64(f.produced))
		// A partition's state counts its records, so it equals the offset.
		stateIsOffset := db.text("state") + " = CAST(next_offset AS TEXT)"
		db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets WHERE "+stateIsOffset, partitions)
		t.Logf("%d records, %d claims", f.produced, db.number(t, "SELECT sum(epoch) FROM assignkit_offsets"))
	})
}

// text returns SQL that converts a binary column to text.
func (db *database) text(column string) string {
	if db.dialect == sqlstate.PostgreSQL {
		return "convert_from(" + column + ", 'UTF8')"
	}
	return "CAST(" + column + " AS TEXT)"
}

// A fleet controls the worker processes.
type fleet struct {
	*testing.T
	db       *database
	cluster  *embedded.Cluster
	produced int
	begun    int
	running  []*child
}

// A child is a worker's process.
type child struct {
	name   string
	cmd    *exec.Cmd
	in     io.Writer
	lines  chan string
	stderr strings.Builder // read it only after cmd.Wait
}

// begin starts another worker.
func (f *fleet) begin() {
	f.Helper()
	f.begun++
	w := &child{name: fmt.Sprintf("w%d-", f.begun), lines: make(chan string, 16)}
	spec, err := json.Marshal(task{
		Name:    w.name,
		Brokers: f.cluster.Addrs(),
		Driver:  f.db.driver,
		DSN:     strings.ReplaceAll(f.db.dsn, "_txlock=immediate&", ""), // no lock before the first statement
		Dialect: f.db.dialect,
	})
	if err != nil {
		f.Fatal(err)
	}

	w.cmd = exec.Command(os.Args[0])
	w.cmd.Env = append(os.Environ(), worker+"="+string(spec))
	w.cmd.Stderr = io.MultiWriter(os.Stderr, &w.stderr)
	w.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	w.in, err = w.cmd.StdinPipe() // closed by Wait, or by the end of this process
	if err != nil {
		f.Fatal(err)
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		f.Fatal(err)
	}

	if err := w.cmd.Start(); err != nil {
		f.Fatal(err)
	}
	f.running = append(f.running, w)
	f.Cleanup(func() { w.cmd.Process.Kill() })
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			w.lines <- lines.Text()
		}
		close(w.lines)
	}()

	f.line(w, "begins")
}

// line waits for a worker's next output line, which must have the given prefix.
func (f *fleet) line(w *child, begins string) string {
	f.Helper()
	select {
	case line, ok := <-w.lines:
		if !ok || !strings.HasPrefix(line, begins) {
			f.Fatalf("%s printed %q, want %q", w.name, line, begins)
		}
		return line
	case <-time.After(time.Minute):
		f.Fatalf("%s printed nothing for a minute, want %q", w.name, begins)
	}
	return ""
}

func (f *fleet) await(what string, condition func() bool) {
	f.Helper()
	if !poll.Within(2*time.Minute, 20*time.Millisecond, condition) {
		f.Fatalf("timed out with %d of %d records processed, want that %s", f.processed(), f.produced, what)
	}
}

func (f *fleet) processed() int64 {
	return f.db.number(f.T, sumOffsets)
}

// settle waits until the group has just the running workers, and each has
// claimed its whole share. So no round suspends a worker before its claim: see
// TestLateClaimStopsTheOwner.
func (f *fleet) settle() {
	f.Helper()
	f.await("each worker has its share", func() bool {
		g := f.cluster.Fake().GroupInfo("kills")
		if g == nil || len(g.Members) != len(f.running) {
			return false
		}

		for _, m := range g.Members {
			runs := slices.ContainsFunc(f.running, func(w *child) bool { return strings.HasPrefix(m.MemberID, w.name) })
			claims := f.db.number(f.T, "SELECT count(*) FROM assignkit_offsets WHERE member LIKE '"+m.MemberID+"%'")
			if !runs || int(claims) != partitions/len(f.running) {
				return false
			}
		}
		return true
	})
}

// produce writes n portions of records, cycling through the partitions.
func (f *fleet) produce(n int) {
	f.Helper()
	for range n {
		if err := f.cluster.Produce(f.Context(), "orders", int32(f.produced/portion%partitions), portion); err != nil {
			f.Fatal(err)
		}
		f.produced += portion
	}
}

func (f *fleet) pick() (int, *child) {
	i := rand.IntN(len(f.running))
	return i, f.running[i]
}

// sleepBriefly sleeps for a short random time.
func (f *fleet) sleepBriefly() {
	time.Sleep(rand.N(40 * time.Millisecond))
}

// kill ends a worker, and starts another.
func (f *fleet) kill() {
	f.Helper()
	i, w := f.pick()
	f.produce(portions)
	f.sleepBriefly()

	if err := w.cmd.Process.Kill(); err != nil {
		f.Fatal(err)
	}
	w.cmd.Wait() // an error is expected, because the worker was killed
	f.running = append(f.running[:i:i], f.running[i+1:]...)
	f.begin()
}

// stop suspends a worker until the group removes it.
func (f *fleet) stop() {
	f.Helper()
	_, w := f.pick()
	f.produce(portions)
	f.sleepBriefly()

	f.signal(w, syscall.SIGSTOP)
	f.expire(w)
	f.signal(w, syscall.SIGCONT)
}

func (f *fleet) signal(w *child, s syscall.Signal) {
	f.Helper()
	if err := w.cmd.Process.Signal(s); err != nil {
		f.Fatal(err)
	}
}

// expire waits until a worker is not in the group any more.
func (f *fleet) expire(w *child) {
	f.Helper()
	f.await("the session of "+w.name+" ends", func() bool {
		g := f.cluster.Fake().GroupInfo("kills")
		if g == nil {
			return true
		}
		for _, m := range g.Members {
			if strings.HasPrefix(m.MemberID, w.name) {
				return false
			}
		}
		return true
	})
}

// suspendInBatch suspends a worker in the middle of a batch, until another
// worker claims the partition. Unless onlyClaim is set, the new owner also
// stores the batch. Either way, the suspended worker's write must be rejected.
func (f *fleet) suspendInBatch(onlyClaim bool) {
	f.Helper()
	_, w := f.pick()
	f.signal(w, syscall.SIGUSR1)

	line := ""
	for n := 0; line == "" || n < portions; n++ { // during a rebalance, other workers may get all records
		f.produce(1)
		if line == "" {
			select {
			case line = <-w.lines:
			case <-time.After(20 * time.Millisecond):
			}
		}
		if n == 100*portions {
			f.Fatalf("%s has not paused after %d batches, want it to get one", w.name, n)
		}
	}

	var partition, epoch, first int64
	if _, err := fmt.Sscanf(line, "paused %d %d %d", &partition, &epoch, &first); err != nil {
		f.Fatalf(`%s printed %q (%v), want "paused" and three numbers`, w.name, line, err)
	}
	taken := fmt.Sprintf("SELECT count(*) FROM assignkit_offsets WHERE kafka_partition = %d AND epoch > %d",
		partition, epoch)
	if onlyClaim {
		f.hold(w, partition)
	} else {
		taken += fmt.Sprintf(" AND next_offset > %d", first)
	}
	f.await("another one has the batch of "+w.name, func() bool { return f.db.number(f.T, taken) == 1 })

	f.signal(w, syscall.SIGCONT)
	f.line(w, "fenced")
	if onlyClaim {
		f.hold(w, -1)
	}
}

// hold stops all workers but one from processing a partition.
func (f *fleet) hold(but *child, partition int64) {
	f.Helper()
	for _, w := range f.running {
		if w == but {
			continue
		}
		if _, err := fmt.Fprintln(w.in, partition); err != nil {
			f.Fatal(err)
		}
		f.line(w, fmt.Sprint("holds ", partition))
	}
}

// end shuts all workers down cleanly.
func (f *fleet) end() {
	f.Helper()
	for _, w := range f.running {
		f.signal(w, syscall.SIGTERM)
	}
	for _, w := range f.running {
		for range w.lines { // drain the output until the worker exits
		}
		if err := w.cmd.Wait(); err != nil {
			f.Errorf("%s ended with %v, want a clean exit: %s", w.name, err, &w.stderr)
		}
	}
}
