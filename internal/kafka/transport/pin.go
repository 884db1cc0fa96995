package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
)

// A ForeignError says that a broker belongs to another cluster.
type ForeignError struct {
	Got, Want string // cluster ids
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("the address serves cluster %q instead of %q", e.Got, e.Want)
}

// A Pin keeps a client on one cluster. Set it as the configuration's proxy
// dialer. [Dial] then asks each broker for its cluster id, and fails with a
// [*ForeignError] if that differs. A broker without an id is accepted.
//
// The id never changes, so state from one cluster cannot reach another. A Pin
// is safe for concurrent use.
type Pin struct {
	*conn.Gate
	// LenientVersions makes connections work with every peer that Sarama works
	// with. ApiVersions is then optional, and the requests and their versions
	// are those of Sarama's consumer group. Set it before the first use.
	//
	// A broker that reports both its versions and a cluster id is no mock. It
	// gets any request that the Kafka release in sarama.Config.Version has.
	// Sarama's default Version counts as unset there, and sets no limit.
	LenientVersions bool

	report    func(addr string, err error)
	refused   wait.Signal   // signalled when a broker of another cluster responds
	responses atomic.Uint64 // counts the responses of the pinned cluster

	ignoresVersions atomic.Bool // a broker has ignored ApiVersions, but responded to the next request

	mu sync.Mutex
	id string
}

// NewPin returns a pin for a cluster id, or for the first id that a broker
// reports if id is "". The pin calls report for each broker that it refuses.
func NewPin(gate *conn.Gate, id string, report func(addr string, err error)) *Pin {
	return &Pin{Gate: gate, id: id, report: report, refused: wait.NewSignal()}
}

// ClusterID returns the pinned id, or "" if no broker has reported one.
func (p *Pin) ClusterID() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.id
}

// identify checks the cluster of a new connection, if the client has a pin.
func (c *Conn) identify(ctx context.Context, timeout time.Duration) error {
	pin, pinned := c.conf.Net.Proxy.Dialer.(*Pin)
	if !pinned {
		return nil
	}

	// An empty list asks for no topics, and nil for all.
	request := &kmsg.MetadataRequest{Version: c.Version(kmsg.Metadata), Topics: []kmsg.MetadataRequestTopic{}}
	response, err := c.do(ctx, request, timeout)
	if err != nil && c.versionsIgnored { // nothing has shown yet that the connection works
		return err
	}
	if err != nil {
		return conn.AfterOpen(err)
	}

	metadata := response.(*kmsg.MetadataResponse)
	err = pin.check(c.addr, metadata)
	if err != nil {
		return err
	}
	if metadata.ErrorCode != 0 {
		return sarama.KError(metadata.ErrorCode)
	}

	pin.responses.Add(1)
	c.pin = pin
	c.hasClusterID = metadata.ClusterID != nil && *metadata.ClusterID != ""
	if c.versionsIgnored {
		pin.ignoresVersions.Store(true)
	}
	return nil
}

// observe notes a response on a connection that passed the first check.
func (p *Pin) observe(addr string, response kmsg.Response) error {
	if metadata, ok := response.(*kmsg.MetadataResponse); ok {
		err := p.check(addr, metadata)
		if err != nil {
			p.Break() // a proxy that has redirected this connection may have redirected all
			return err
		}
	}

	p.responses.Add(1)
	return nil
}

func (p *Pin) check(addr string, r *kmsg.MetadataResponse) error {
	if r.ClusterID == nil || *r.ClusterID == "" {
		return nil
	}

	p.mu.Lock()
	p.id = cmp.Or(p.id, *r.ClusterID)
	want := p.id
	p.mu.Unlock()
	if *r.ClusterID == want {
		return nil
	}

	err := &ForeignError{Got: *r.ClusterID, Want: want}
	p.report(addr, err)
	p.refused.Notify()
	return err
}

// moveAfter is how long the pinned cluster must stay silent after another
// cluster has responded. A briefly misrouted address is then no move.
const moveAfter = 10 * time.Second

// AwaitMove waits until the client has been moved to another cluster: its own
// no longer responds, and more than half of the bootstrap addresses lead to the
// other. It returns the two ids, or nil if ctx ends first. p must be the dialer
// of conf.
func (p *Pin) AwaitMove(ctx context.Context, conf *sarama.Config, brokers *conn.Directory) *ForeignError {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.refused:
		}

		before := p.responses.Load()
		if !p.staysSilent(ctx, before) {
			continue
		}
		other := survey(ctx, conf, brokers)
		if other != nil && p.responses.Load() == before && ctx.Err() == nil {
			return other
		}
	}
}

// staysSilent reports whether the count of responses stands still for
// moveAfter.
func (p *Pin) staysSilent(ctx context.Context, count uint64) bool {
	for range moveAfter / time.Second {
		if !wait.Sleep(ctx, time.Second) || p.responses.Load() != count {
			return false
		}
	}
	return true
}

// survey connects to every known address, so that each broker of the pinned
// cluster can respond. It returns the other cluster, if any, that more than
// half of the bootstrap addresses lead to.
func survey(ctx context.Context, conf *sarama.Config, brokers *conn.Directory) *ForeignError {
	ctx, cancel := context.WithTimeout(ctx, moveAfter)
	defer cancel()

	seeds := brokers.Seeds()
	addrs := slices.Concat(seeds, brokers.Brokers())
	others := make([]*ForeignError, len(addrs))
	var dials sync.WaitGroup
	for i, addr := range addrs {
		dials.Go(func() {
			c, err := Dial(ctx, conf, addr, moveAfter/2)
			if err == nil {
				c.Close()
			}
			others[i], _ = errors.AsType[*ForeignError](err)
		})
	}
	dials.Wait()

	votes := map[string]int{}
	for _, other := range others[:len(seeds)] {
		if other == nil {
			continue
		}
		votes[other.Got]++
		if 2*votes[other.Got] > len(seeds) {
			return other
		}
	}
	return nil
}
