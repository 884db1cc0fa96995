// Package app is the program in each pod: a consumer whose partitions have
// state that is slow to load. It writes what it does to a journal.
package app

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// Variable is the environment variable that holds a pod's [Settings] as JSON.
const Variable = "ASSIGNKIT_BENCH_POD"

// Settings say how the program behaves, besides what its manifest sets.
type Settings struct {
	Group   string // also the topic's name
	Journal string // the path of the journal
	Image   string // its tag may name a fault, such as [OutOfMemory]
	Franz   bool   // use franz-go instead of assignkit
	// Work is the time that each record takes. If it is set, the consumer has
	// two workers and uses the load assignor.
	Work time.Duration
	// Sidecar is the time from SIGTERM until the network fails. Zero is never.
	Sidecar time.Duration
}

type app struct {
	Settings
	broker  string
	journal *journal.Writer
	mux     *http.ServeMux
	network *network
}

// Run runs the program until SIGTERM or a failure. It takes the value of
// [Variable], and the flags that the manifest has.
func Run(settings string, args []string) error {
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	a := &app{mux: http.NewServeMux()}
	flags := flag.NewFlagSet("pod", flag.ContinueOnError)
	flags.StringVar(&a.broker, "brokers", "", "the broker's address")
	address := flags.String("listen", "", "the address for probes and metrics")
	err := errors.Join(flags.Parse(args), json.Unmarshal([]byte(settings), &a.Settings))
	if err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	a.journal, err = journal.Append(a.Journal)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", *address)
	if err != nil {
		return err
	}
	a.network = newNetwork(a.Sidecar)
	consume := a.runAssignkit
	if a.Franz {
		consume = a.runFranz
	}
	ended := make(chan error, 2)
	go func() { ended <- http.Serve(listener, a.mux) }()
	go func() { ended <- consume(context.Background()) }()
	return <-ended
}

// note writes an event to the journal. It only logs a failure, because some
// callbacks cannot return one. The next record then fails for the same reason.
func (a *app) note(kind journal.Kind, partition int32) {
	err := a.journal.Write(journal.Event{Kind: kind, Partition: partition})
	if err != nil {
		log.Print("writing the journal failed: ", err)
	}
}

// The tags of bad images. Every other tag is a good image.
const (
	OutOfMemory = "oom"         // is killed while it loads state
	Fails       = "fails"       // exits at its first record
	Retries     = "retries"     // retries its first record for ever
	CannotLoad  = "cannot-load" // retries OnAssign for ever
)

// BadRecord is a value that only an image with the tag Skips can handle.
const (
	BadRecord = "bad"
	Skips     = "skips"
)

const (
	loadTime        = 5 * time.Second // for one partition's state
	concurrentLoads = 8
)

func (a *app) hasTag(tag string) bool { return strings.HasSuffix(a.Image, ":"+tag) }

// load spends time on loading state. It returns the time that is still needed
// if ctx ends first.
func (a *app) load(ctx context.Context, needed time.Duration) (time.Duration, error) {
	if a.hasTag(OutOfMemory) {
		time.Sleep(loadTime / 2)
		return needed, killSelf()
	}
	if a.hasTag(CannotLoad) {
		return needed, errors.New("this image has the wrong password")
	}
	end := time.Now().Add(needed)
	_ = poll.Sleep(ctx, needed) // a partly loaded state is kept
	return max(time.Until(end), 0), nil
}

func killSelf() error {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	return self.Kill()
}

// handle processes one record.
func (a *app) handle(partition int32, offset int64, produced time.Time) error {
	if a.hasTag(Fails) || a.hasTag(Retries) {
		return errors.New("this image cannot decode the record")
	}
	time.Sleep(a.Work)
	return a.journal.Write(journal.Event{
		Kind: journal.Record, Partition: partition, Offset: offset, Delay: time.Since(produced),
	})
}

// A network connects the pod to the broker through a stand-in for a service
// mesh's sidecar.
type network struct {
	sidecar context.Context // ends when the sidecar exits
}

// newNetwork returns a network that fails a given time after SIGTERM, or never
// if that is zero.
func newNetwork(lifetime time.Duration) *network {
	if lifetime == 0 {
		return &network{context.Background()}
	}
	sidecar, exit := context.WithCancel(context.Background())
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	go func() {
		<-terminated
		time.Sleep(lifetime)
		log.Print("the sidecar exited")
		exit()
	}()
	return &network{sidecar}
}

// Dial opens a connection that closes when the sidecar exits.
func (n *network) Dial(kind, address string) (net.Conn, error) {
	if n.sidecar.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: kind, Err: syscall.ECONNREFUSED}
	}
	conn, err := net.DialTimeout(kind, address, 10*time.Second)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(n.sidecar, func() { _ = conn.Close() })
	return conn, nil
}
