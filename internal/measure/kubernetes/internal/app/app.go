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
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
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
