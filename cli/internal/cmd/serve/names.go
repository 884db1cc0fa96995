package serve

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// refreshInterval is how often all topic names are reloaded. A reload drops
	// deleted topics, and keeps the broker from closing an idle connection.
	refreshInterval = 5 * time.Minute
	// A failed load is retried after a time that doubles within these bounds.
	minBackoff, maxBackoff = 100 * time.Millisecond, 10 * time.Second
	// lookupPause is the delay between lookup retries while a request is
	// waiting.
	lookupPause = 10 * time.Millisecond
)

type topicID = [16]byte

// topicNames caches the names and racks of topics by ID. A single background
// goroutine executes [topicNames.run] and [topicNames.fetch]. The other methods
// are called from other goroutines.
type topicNames struct {
	addrs   []string
	timeout time.Duration
	log     *slog.Logger
	brokers conn.Hedger[*transport.Conn] // used only by the background goroutine
	lookups chan lookup

	hasRacks atomic.Bool // some broker has a rack

	mu    sync.Mutex
	known map[topicID]strategy.Topic
}

// A lookup asks the background goroutine to fetch the names of some topics.
type lookup struct {
	ids  []topicID
	done chan error // buffered
}

func newTopicNames(addrs []string, conf *sarama.Config, log *slog.Logger) *topicNames {
	n := &topicNames{
		addrs: slices.Clone(addrs), timeout: conf.Net.ReadTimeout, log: log,
		lookups: make(chan lookup), known: map[topicID]strategy.Topic{},
	}
	n.brokers.Open = func(ctx context.Context, addr string) (*transport.Conn, error) {
		return transport.Dial(ctx, conf, addr, n.timeout)
	}
	return n
}

// fill looks up each topic's name by its ID. It retries until ctx ends, because
// the responding broker may not have a new topic's metadata yet.
func (n *topicNames) fill(ctx context.Context, topics []pipe.Topic) error {
	cause := errors.New("no response from the brokers")
	for missing := n.fillKnown(topics); len(missing) > 0; missing = n.fillKnown(topics) {
		id := base64.RawURLEncoding.EncodeToString(missing[0][:]) // Kafka prints topic IDs in this encoding
		err := n.lookUp(ctx, missing)
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("looking up the name of topic ID %s timed out: %w", id, cause)
		case errors.Is(err, sarama.ErrTopicAuthorizationFailed):
			return fmt.Errorf("looking up the name of topic ID %s needs the Describe ACL: %w", id, err)
		case errors.Is(err, sarama.ErrSASLAuthenticationFailed): // retries could lock the user out
			return fmt.Errorf("looking up topic names: %w", err)
		case err != nil:
			cause = err
			wait.Sleep(ctx, lookupPause)
		}
	}
	return nil
}

// lookUp asks the background goroutine to fetch the names, and waits. The fetch
// continues after ctx ends, so that the next request finds them cached.
func (n *topicNames) lookUp(ctx context.Context, ids []topicID) error {
	l := lookup{ids: ids, done: make(chan error, 1)}
	select {
	case n.lookups <- l:
	case <-ctx.Done():
	}
	select {
	case err := <-l.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *topicNames) cached(id topicID) strategy.Topic {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.known[id]
}

func (n *topicNames) fillKnown(topics []pipe.Topic) (missing []topicID) {
	for i := range topics {
		t := &topics[i]
		t.Name = cmp.Or(t.Name, n.cached(t.ID).Name)
		if t.Name == "" {
			missing = append(missing, t.ID)
		}
	}
	return missing
}

// run periodically reloads all topic names and serves lookups, until ctx ends.
func (n *topicNames) run(ctx context.Context) {
	defer n.brokers.Close()
	refresh := time.NewTimer(0)
	backoff := minBackoff
	warned := false
	defer refresh.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-n.lookups:
			l.done <- n.fetch(ctx, l.ids)
		case <-refresh.C:
			err := n.fetch(ctx, nil)
			if err == nil {
				refresh.Reset(refreshInterval)
				backoff, warned = minBackoff, false
				continue
			}
			// Early failures are normal, because the broker starts this process
			// before it accepts connections.
			if backoff == maxBackoff && !warned {
				n.log.Warn("loading topic names failed; retrying", "error", err)
				warned = true
			}
			refresh.Reset(backoff)
			backoff = min(2*backoff, maxBackoff)
		}
	}
}

// fetch adds the given topics to the cache. If ids is nil, it reloads all
// topics.
func (n *topicNames) fetch(ctx context.Context, ids []topicID) error {
	response, err := conn.Hedge(ctx, &n.brokers, n.addrs,
		func(ctx context.Context, c *transport.Conn) (*kmsg.MetadataResponse, error) {
			request := &kmsg.MetadataRequest{Version: c.Version(kmsg.Metadata)}
			if request.Version < 12 {
				return nil, fmt.Errorf("topic IDs need Kafka 3.1; broker %s or --kafka-version is older", c.Addr())
			}
			for _, id := range ids {
				request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{TopicID: id})
			}
			return transport.Do[*kmsg.MetadataResponse](ctx, c, request, n.timeout)
		})
	if err != nil {
		return err
	}

	racks := map[int32]string{}
	for _, b := range response.Brokers {
		if b.Rack != nil && *b.Rack != "" {
			racks[b.NodeID] = *b.Rack
			n.hasRacks.Store(true)
		}
	}

	// A topic that the broker cannot resolve has an error code instead of a
	// name. The other topics are still cached.
	names := make(map[topicID]strategy.Topic, len(response.Topics))
	for _, t := range response.Topics {
		if t.Topic != nil && *t.Topic != "" {
			names[t.TopicID] = describeTopic(&t, racks)
		} else if err == nil {
			err = sarama.KError(t.ErrorCode)
		}
	}
	if err == nil && len(names) < len(ids) {
		err = sarama.ErrIncompleteResponse
	}

	// Another broker may have newer metadata, so the next fetch starts there.
	if err != nil && len(n.addrs) > 1 {
		n.brokers.Close()
		n.addrs = append(n.addrs[1:], n.addrs[0])
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if ids == nil {
		clear(n.known) // this drops deleted topics
	}
	maps.Copy(n.known, names)
	return err
}

// describeTopic converts the metadata of a topic, given each broker's rack.
func describeTopic(from *kmsg.MetadataResponseTopic, racks map[int32]string) strategy.Topic {
	t := strategy.Topic{Name: *from.Topic, Partitions: int32(len(from.Partitions))}
	for _, p := range from.Partitions {
		host.SetRacks(&t, p.Partition, p.Leader, p.Replicas, racks)
	}
	return t
}

// refreshRacks refreshes the topics' metadata if brokers have racks, because
// leaders and replicas move. After an error, the cached racks remain in use.
func (n *topicNames) refreshRacks(ctx context.Context, topics []pipe.Topic) error {
	var ids []topicID
	for _, t := range topics {
		if n.cached(t.ID).Name != "" {
			ids = append(ids, t.ID)
		}
	}
	if len(ids) == 0 || !n.hasRacks.Load() {
		return nil
	}
	behind := func(t pipe.Topic) bool { return n.cached(t.ID).Partitions < t.Partitions }
	for {
		if err := n.lookUp(ctx, ids); err != nil || !slices.ContainsFunc(topics, behind) {
			return err
		}
		if !wait.Sleep(ctx, lookupPause) {
			return errors.New("the metadata lacks new partitions")
		}
	}
}

// addRacks adds the rack information that the broker does not give assignors:
// the leaders' racks and, on Kafka 4.0, also the replicas' racks.
func (n *topicNames) addRacks(g *strategy.Group, topics []pipe.Topic) {
	ids := make(map[string]topicID, len(topics))
	for _, t := range topics {
		ids[t.Name] = t.ID
	}
	for i := range g.Topics {
		t := &g.Topics[i]
		known := n.cached(ids[t.Name])
		t.LeaderRacks = resize(known.LeaderRacks, t.Partitions)
		if !slices.ContainsFunc(t.Racks, func(racks []string) bool { return len(racks) > 0 }) {
			t.Racks = resize(known.Racks, t.Partitions)
		}
	}
}

// resize truncates or pads a per-partition list to the coordinator's partition
// count. A nil list stays nil.
func resize[T any](list []T, partitions int32) []T {
	if list == nil || partitions < 0 {
		return nil
	}
	resized := make([]T, partitions)
	copy(resized, list)
	return resized
}
