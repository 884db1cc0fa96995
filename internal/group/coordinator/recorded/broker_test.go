//go:build kafka

package recorded

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/coordinator"
)

// generous is the timeout for any event that is expected to happen.
const generous = 2 * time.Minute

// A broker sends the requests of one group's members to a real Kafka broker.
type broker struct {
	addr, group string
	// probes is the number of DescribeGroups round trips after which a request
	// without a response counts as blocked. Unlike a timeout, a count does not
	// depend on the machine's speed.
	probes int
	reboot func() // kills and restarts the broker; nil if other scripts share the broker

	began   time.Time
	asking  net.Conn // connection for the test's own requests, such as DescribeGroups
	running sync.WaitGroup

	mu      sync.Mutex
	idle    map[string][]net.Conn // idle connections, by member name
	busy    map[uint64]flight
	answers map[uint64]answer // responses that the settle method has not returned yet
	failed  error
}

// A flight holds the sender and the connection of an in-flight request.
type flight struct {
	who  string
	conn net.Conn
}

func newBroker(addr, group string, probes int) *broker {
	return &broker{addr: addr, group: group, probes: probes, began: time.Now(), idle: map[string][]net.Conn{}, busy: map[uint64]flight{}, answers: map[uint64]answer{}}
}

// close ends all connections.
func (b *broker) close() {
	b.hangUp(func(flight) bool { return true })
	b.running.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, conns := range b.idle {
		for _, c := range conns {
			_ = c.Close() // no request is in flight
		}
	}
	b.idle = map[string][]net.Conn{}
	if b.asking != nil {
		_ = b.asking.Close()
		b.asking = nil
	}
}

// hangUp closes the connections of the selected in-flight requests.
func (b *broker) hangUp(which func(flight) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, f := range b.busy {
		if which(f) {
			_ = f.conn.Close()
			delete(b.busy, id)
		}
	}
}

func (b *broker) send(id uint64, who string, r request) error {
	conn, err := b.connection(who)
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.busy[id] = flight{who: who, conn: conn}
	b.mu.Unlock()
	q := encode(r)
	b.running.Go(func() {
		a, err := patiently(conn, q)
		b.mu.Lock()
		defer b.mu.Unlock()
		if _, ok := b.busy[id]; !ok {
			return // hangUp has closed the connection
		}
		delete(b.busy, id)
		if err != nil {
			_ = conn.Close() // the connection is unusable after an error
			b.failed = fmt.Errorf("%s: %w", who, err)
			return
		}
		b.idle[who] = append(b.idle[who], conn)
		a.id = id
		b.answers[id] = a
	})
	return nil
}

// patiently sends a request, and retries it while the coordinator is
// unavailable.
func patiently(conn net.Conn, q kmsg.Request) (answer, error) {
	for end := time.Now().Add(generous); ; time.Sleep(50 * time.Millisecond) {
		resp, err := exchange(conn, q)
		if err != nil {
			return answer{}, err
		}
		if a := decode(q, resp); !a.again() || time.Now().After(end) {
			return a, nil
		}
	}
}

// connection returns an idle connection of the named member, or opens a new
// one.
func (b *broker) connection(who string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := len(b.idle[who]); n > 0 {
		c := b.idle[who][n-1]
		b.idle[who] = b.idle[who][:n-1]
		return c, nil
	}
	var d net.Dialer
	return d.DialContext(context.Background(), "tcp", b.addr)
}

// ask sends one of the test's own requests, which belong to no member.
func (b *broker) ask(q kmsg.Request) (kmsg.Response, error) {
	if b.asking == nil {
		var d net.Dialer
		c, err := d.DialContext(context.Background(), "tcp", b.addr)
		if err != nil {
			return nil, err
		}
		b.asking = c
	}
	return exchange(b.asking, q)
}

// settle collects responses until each request has completed or counts as
// blocked.
func (b *broker) settle() ([]answer, error) {
	var out []answer
	for calm := 0; calm < b.probes; calm++ {
		b.mu.Lock()
		for id, a := range b.answers {
			out = append(out, a)
			delete(b.answers, id)
			calm = 0
		}
		waiting, err := len(b.busy), b.failed
		b.mu.Unlock()
		if waiting == 0 || err != nil {
			return out, err
		}
		time.Sleep(10 * time.Millisecond)
		if _, err := b.describe(); err != nil {
			return out, err
		}
	}
	return out, nil
}

// describe sends DescribeGroups, which the coordinator queues like the members'
// requests.
func (b *broker) describe() (g kmsg.DescribeGroupsResponseGroup, err error) {
	q := kmsg.NewDescribeGroupsRequest()
	q.Version, q.Groups = 5, []string{b.group}
	resp, err := b.ask(&q)
	if err != nil {
		return g, err
	}
	g = resp.(*kmsg.DescribeGroupsResponse).Groups[0]
	return g, kerr.ErrorForCode(g.ErrorCode)
}

func (b *broker) await(id uint64) error {
	return b.until(func() (bool, error) {
		b.mu.Lock()
		defer b.mu.Unlock()
		_, ok := b.answers[id]
		return ok, b.failed
	})
}

func (b *broker) gone(id string) error {
	return b.until(func() (bool, error) {
		g, err := b.describe()
		return !slices.ContainsFunc(g.Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool { return m.MemberID == id }), err
	})
}

func (b *broker) until(yes func() (bool, error)) error {
	for end := time.Now().Add(generous); ; time.Sleep(20 * time.Millisecond) {
		ok, err := yes()
		if ok || err != nil {
			return err
		}
		if time.Now().After(end) {
			return errors.New("it does not happen")
		}
	}
}

func (b *broker) at(d time.Duration) error {
	time.Sleep(time.Until(b.began.Add(d)))
	return nil
}

func (b *broker) disconnect(who string) { b.hangUp(func(f flight) bool { return f.who == who }) }

// states maps Kafka's group state names to the model's states. A group that
// does not exist counts as empty.
var states = map[string]coordinator.State{
	"Dead":                coordinator.Empty,
	"Empty":               coordinator.Empty,
	"PreparingRebalance":  coordinator.Preparing,
	"CompletingRebalance": coordinator.Completing,
	"Stable":              coordinator.Stable,
}

func (b *broker) state() (string, error) {
	g, err := b.describe()
	if err != nil {
		return "", err
	}
	s, ok := states[g.State]
	if !ok {
		return "", fmt.Errorf("state %q", g.State)
	}
	return describeState(s.String(), g.Protocol, len(g.Members)), nil
}

// remove sends DeleteGroups. It ignores the error code, because scripts check
// the group's state instead.
func (b *broker) remove() error {
	q := kmsg.NewDeleteGroupsRequest()
	q.Version, q.Groups = 2, []string{b.group}
	_, err := b.ask(&q)
	return err
}

func (b *broker) restart() error {
	if b.reboot == nil {
		return errors.New("others use that broker")
	}
	b.close()
	b.reboot()
	return b.ready()
}

// groups is a number of group names that is large enough to cover every
// partition of __consumer_offsets.
const groups = 64

// ready waits until the coordinator has loaded all partitions of
// __consumer_offsets.
func (b *broker) ready() error {
	q := kmsg.NewDescribeGroupsRequest()
	q.Version, q.Groups = 5, []string{b.group}
	for i := range groups {
		q.Groups = append(q.Groups, strconv.Itoa(i))
	}
	return b.until(func() (bool, error) {
		resp, err := b.ask(&q)
		if err != nil {
			return false, err
		}
		for _, g := range resp.(*kmsg.DescribeGroupsResponse).Groups {
			if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
				return false, ignore(err, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator)
			}
		}
		return true, nil
	})
}

// ignore returns nil if err matches any of the given errors, and otherwise err.
func ignore(err error, some ...error) error {
	for _, e := range some {
		if errors.Is(err, e) {
			return nil
		}
	}
	return err
}
