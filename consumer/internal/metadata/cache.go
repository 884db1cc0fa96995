// Package metadata sends a consumer's Metadata requests, and caches the latest
// response for each topic. The fetch package looks up partition leaders in the
// cache. The topics package uses the responses to detect created and deleted
// topics.
package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// maxAge is how long a topic stays cached after the last response that included
// it.
const maxAge = time.Minute

// A Topic is the metadata of one topic. It must not be changed.
type Topic struct {
	Name       string
	ID         [16]byte // zero with brokers before Kafka 2.8
	Internal   bool
	Err        error       // a [sarama.KError], or nil
	Partitions []Partition // sorted
	Received   time.Time
}

// A Partition is the metadata of one partition.
type Partition = kmsg.MetadataResponseTopicPartition

// Partition returns partition n, or nil if the topic has no such partition.
func (t *Topic) Partition(n int32) *Partition {
	i, ok := slices.BinarySearchFunc(t.Partitions, n, func(p Partition, n int32) int { return int(p.Partition - n) })
	if !ok {
		return nil
	}
	return &t.Partitions[i]
}

// A Response is one broker's metadata.
type Response struct {
	Topics       map[string]*Topic
	Addrs, Racks map[int32]string // the brokers' addresses and racks, by node id
	Size         int              // the number of partitions, including those that a filter has dropped
}

// A Filter selects topics from a response that lists all of the cluster's
// topics.
type Filter func(name string, internal bool) bool

// A Cache holds topic metadata, and is safe for concurrent use. It keeps one
// connection open. If that connection is busy, a request opens another, so that
// looking up a partition leader never waits for a listing of all topics.
type Cache struct {
	conf    *sarama.Config
	brokers *conn.Directory
	timeout conn.Timeout

	mu      sync.Mutex
	idle    *transport.Asker // the idle connection, or nil
	closed  bool
	topics  map[string]*Topic
	updated func(*Response)
}

// New returns an empty cache. The parameter timeout is the initial request
// timeout, after which an unresponsive connection is replaced.
func New(conf *sarama.Config, brokers *conn.Directory, timeout time.Duration) *Cache {
	own := *conf
	if !transport.LenientVersions(conf) {
		own.Version = sarama.MaxVersion // older versions of the request return no topic ids
	}
	return &Cache{
		conf: &own, brokers: brokers, topics: map[string]*Topic{}, updated: func(*Response) {},
		timeout: conn.Timeout{Min: timeout, Max: conf.Net.ReadTimeout},
	}
}

// Watch sets the function that gets each response, on the requester's
// goroutine. Call it before the first Refresh.
func (c *Cache) Watch(updated func(*Response)) { c.updated = updated }

// Topic returns the latest metadata of a topic, or nil.
func (c *Cache) Topic(name string) *Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[name]
}

var errRebootstrap = errors.New("it requires a rebootstrap")

// Refresh requests metadata, and caches and returns the first response from any
// broker. If no topics are named, it requests all topics and applies the keep
// filter, which may be nil.
//
// A slow request goes to one more broker each second, until two responses are
// arriving.
func (c *Cache) Refresh(ctx context.Context, names []string, keep Filter) (*Response, error) {
	asker, giveBack := c.Borrow()
	defer giveBack()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	began := time.Now()
	addrs := c.brokers.Addrs()
	resp, err := conn.Hedge(ctx, asker, addrs, func(ctx context.Context, to *transport.Conn) (*Response, error) {
		r, err := c.ask(ctx, to, names, keep)
		if errors.Is(err, errRebootstrap) {
			// Stop asking brokers. A response from another broker of the old
			// cluster would restore the outdated addresses.
			cancel(err)
		}
		return r, err
	})
	c.timeout.Observe(time.Since(began), err)

	// A rebootstrap discards the known brokers, so that the next request goes
	// to the bootstrap addresses.
	if errors.Is(err, transport.ErrRebootstrapRequired) { // the response to a new connection's first request
		cancel(fmt.Errorf("%w: %w", err, errRebootstrap))
	}
	if errors.Is(context.Cause(ctx), errRebootstrap) {
		c.brokers.Reset()
		return nil, context.Cause(ctx)
	} else if err != nil {
		return nil, err
	}

	c.brokers.Replace(resp.Addrs)
	c.mu.Lock()
	maps.DeleteFunc(c.topics, func(_ string, t *Topic) bool { return time.Since(t.Received) > maxAge })
	maps.Copy(c.topics, resp.Topics)
	c.mu.Unlock()

	// The watcher takes the fetcher's lock, so it must run without c.mu.
	c.updated(resp)
	return resp, nil
}

// AskAt requests metadata from one broker on a new connection. It does not
// update the cache.
func (c *Cache) AskAt(ctx context.Context, addr string, names []string) (*Response, error) {
	to, err := transport.Dial(ctx, c.conf, addr, c.timeout.Get())
	if err != nil {
		return nil, err
	}
	defer to.Close()
	return c.ask(ctx, to, names, nil)
}

func (c *Cache) ask(ctx context.Context, to *transport.Conn, names []string, keep Filter) (*Response, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version, request.AllowAutoTopicCreation = to.Version(kmsg.Metadata), false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}

	response, err := transport.Do[*kmsg.MetadataResponse](ctx, to, request, c.timeout.Get())
	switch {
	case err != nil:
		return nil, conn.AfterOpen(err)
	case sarama.KError(response.ErrorCode) == transport.ErrRebootstrapRequired:
		err = errRebootstrap
	case response.ErrorCode != 0:
		err = sarama.KError(response.ErrorCode)
	case len(response.Brokers) == 0:
		err = errors.New("it knows no brokers yet")
	default:
		return Decode(response, keep), nil
	}
	return nil, fmt.Errorf("broker %s: %w", to.Addr(), err)
}

// Decode converts a Metadata response. If the filter keep is not nil, Decode
// includes only the topics that the filter selects.
func Decode(response *kmsg.MetadataResponse, keep Filter) *Response {
	r := &Response{Topics: map[string]*Topic{}, Addrs: map[int32]string{}, Racks: map[int32]string{}}
	for _, b := range response.Brokers {
		r.Addrs[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if b.Rack != nil {
			r.Racks[b.NodeID] = *b.Rack
		}
	}

	for _, m := range response.Topics {
		r.Size += len(m.Partitions)
		if m.Topic == nil || keep != nil && !keep(*m.Topic, m.IsInternal) {
			continue
		}
		t := &Topic{Name: *m.Topic, ID: m.TopicID, Internal: m.IsInternal, Received: time.Now()}
		if m.ErrorCode != 0 {
			t.Err = sarama.KError(m.ErrorCode)
		}
		t.Partitions = slices.DeleteFunc(m.Partitions, func(p Partition) bool { return p.Partition < 0 })
		slices.SortFunc(t.Partitions, func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
		r.Topics[t.Name] = t
	}
	return r
}

// Borrow lends the idle connection, for a request that any broker can answer.
// Without one, the asker connects on demand.
func (c *Cache) Borrow() (asker *transport.Asker, giveBack func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	asker = c.idle
	c.idle = nil
	if asker == nil {
		asker = transport.NewAsker(c.conf, c.timeout.Get)
	}
	return asker, func() { c.giveBack(asker) }
}

func (c *Cache) giveBack(asker *transport.Asker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle != nil || c.closed {
		asker.Close()
	} else {
		c.idle = asker
	}
}

// Rotate makes the next request go to another broker, if the idle connection
// has reached the given age. Use it when the current broker's metadata may be
// stale.
func (c *Cache) Rotate(age time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle != nil {
		c.idle.Rotate(age)
	}
}

// Close closes the idle connection. Busy connections are closed when their
// requests end.
func (c *Cache) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Rotate(0)
}

// Many is the number of partitions above which members refresh sparingly. Only
// tests change it, while no member runs.
var Many = 500
