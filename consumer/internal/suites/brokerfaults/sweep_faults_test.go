package brokerfaults_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// A sweepFault is what goes wrong with one request.
type sweepFault struct {
	name string
	sim.Fault
	kills bool // the sender dies before the response
}

var sweepFaults = []sweepFault{
	{name: "6s-late", Delay: 6 * time.Second},
	{name: "40s-late", Delay: 40 * time.Second},
	{name: "lost", Silence: true},
	{name: "refused", Refuse: true},
	{name: "reset", Disconnect: true},
	{name: "dies", kills: true},
}

// explains returns for how long the fault itself may hold a record up.
func (f *sweepFault) explains(key kmsg.Key, p sweepPace) time.Duration {
	switch {
	case f.kills:
		return p.session
	case !f.Silence:
		return f.Delay
	// A lost response is noticed at the timeouts in
	// docs/operate/handle-broker-faults.md.
	case key == kmsg.JoinGroup || key == kmsg.SyncGroup:
		return 15 * time.Second
	case key == kmsg.Fetch:
		return p.fetchWait + 5*time.Second
	}
	return 5 * time.Second
}

// pollKeys are the requests that count once in a scene if they repeat
// unchanged.
var pollKeys = []kmsg.Key{
	kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.Fetch, kmsg.Metadata, kmsg.ApiVersions, kmsg.FindCoordinator,
	kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe,
}

// mostRepeats is how often any other unchanged request counts. The same lookup
// may serve several purposes, but a timer may also send it for hours.
const mostRepeats = 3

// A requestNamer names the requests of a run, as in "start.a.OffsetFetch.2":
// scene, client, kind and number. It numbers each client's kinds apart, so that
// a name hardly depends on the order in which goroutines run.
type requestNamer struct {
	scene   string // "" while requests are not swept
	names   []string
	repeats map[string]int // by kind and content
	numbers map[string]int // by kind
}

// name returns a request's name, or "" if the request does not count.
func (n *requestNamer) name(r sim.Request) string {
	if n.scene == "" {
		return ""
	}
	key := kmsg.Key(r.Body.Key())
	kind := n.scene + "." + r.Client + "." + key.Name()
	if key == kmsg.Fetch || key == kmsg.ListOffsets { // these go to several brokers at once
		kind += fmt.Sprint("@", r.Broker)
	}
	content := kind + " " + requestContent(r.Body)
	n.repeats[content]++
	if n.repeats[content] > mostRepeats || n.repeats[content] > 1 && slices.Contains(pollKeys, key) {
		return ""
	}
	n.numbers[kind]++
	name := fmt.Sprint(kind, ".", n.numbers[kind])
	n.names = append(n.names, name)
	return name
}

// requestContent returns what tells two requests of a kind apart. A fetch that
// only reads on is unchanged.
func requestContent(request kmsg.Request) string {
	if r, ok := request.(*kmsg.FetchRequest); ok {
		return fmt.Sprint(r.SessionEpoch > 0, len(r.ForgottenTopics) > 0)
	}
	return string(request.AppendTo(nil))
}

// intercept injects the run's fault at its request.
func (r *sweepRun) intercept(request sim.Request) sim.Fault {
	key := kmsg.Key(request.Body.Key())
	r.mu.Lock()
	sender := r.processes[request.Client]
	name := ""
	if !mayHoldMutex(request.Body) {
		name = r.requests.name(request)
	}
	strikes := name != "" && name == r.target
	if strikes {
		r.struck = time.Now()
		r.struckKey = key
		r.struckBody = request.Body
		r.struckSender = sender
		if r.mode == modeDropIn && request.Software == "sarama" && (r.fault.Silence || r.fault.Delay > 0) {
			sender.lockedUntil = time.Now().Add(sarama.NewConfig().Net.ReadTimeout + time.Second)
		}
	}
	r.mu.Unlock()
	if name != "" || !slices.Contains(pollKeys, key) {
		r.note("%s sends %s %s", request.Client, key.Name(), name)
	}
	if !strikes {
		return sim.Fault{}
	}
	r.note("FAULT: %s: %s", name, r.fault.name)
	r.background.Go(r.probe)
	if r.fault.kills {
		sender.kill()
	}
	return r.fault.Fault
}

// mayHoldMutex reports whether a request may be one that opens a connection of
// Sarama's own client. Its caller waits for a mutex meanwhile, so a delay would
// stop virtual time. The request for which the connection is opened is swept.
func mayHoldMutex(request kmsg.Request) bool {
	versions, ok := request.(*kmsg.ApiVersionsRequest)
	return ok && versions.ClientSoftwareName == "sarama"
}

// probe writes records after the fault, so that a stall or a skip shows. It
// ends early, so that no later commit hides what a late request has
// overwritten.
func (r *sweepRun) probe() {
	for _, pause := range []time.Duration{50 * time.Millisecond, 2 * time.Second, 5 * time.Second, 9 * time.Second} {
		time.Sleep(pause)
		r.write()
	}
}
