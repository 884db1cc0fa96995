package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
)

// RequestTimeout bounds a metadata request with all its retries. A rebalance
// waits that long for one, and then uses cached metadata.
const RequestTimeout = 10 * time.Second

const (
	// The retry backoff starts at retryFirst and doubles. It is capped at
	// retryMost for a single request, and at RequestTimeout for a whole
	// refresh.
	retryFirst = 100 * time.Millisecond
	retryMost  = time.Second
	// A configured backoff below retryLeast applies only to the first
	// Metadata.Retry.Max retries.
	retryLeast = 10 * time.Millisecond
	// If a response shows a topic as deleted or recreated, up to verifyBrokers
	// brokers are asked to confirm it. They must respond within verifyTimeout,
	// plus the time to connect.
	verifyBrokers = 5
	verifyTimeout = time.Second / 2
)

// A client retries and verifies metadata requests. It is safe for concurrent
// use.
type client struct {
	conf     *sarama.Config
	cache    *metadata.Cache
	expected func() map[string]Topic // returns the topics that should exist; set by the watcher

	connectFailed func(error)

	connectTime atomic.Int64 // duration of the first request in nanoseconds, including the dial

	busy chan struct{} // a lock held during each request, so that responses arrive in order
}

func newClient(conf *sarama.Config, brokers *conn.Directory, connectFailed func(error)) *client {
	return &client{
		conf: conf, cache: metadata.New(conf, brokers, RequestTimeout/3), connectFailed: connectFailed,
		busy: make(chan struct{}, 1),
	}
}

// fetch requests metadata for the named topics, or for all topics that pass the
// keep filter. It retries until a broker responds. It starts no attempt after
// RequestTimeout, but waits for a dial that is in progress.
func (c *client) fetch(ctx context.Context, names []string, keep metadata.Filter) (snapshot, error) {
	limit := RequestTimeout
	if timeout := c.conf.Metadata.Timeout; timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
		limit = timeout
	}
	deadline := time.Now().Add(limit)

	var err error
	for retries := 0; ; retries++ {
		result, failed := c.fetchOnce(ctx, names, keep)
		if failed == nil {
			c.verify(ctx, &result)
			return result, nil
		}

		if err == nil || ctx.Err() == nil { // prefer an earlier error to a cancellation
			err = failed
		}
		if errors.Is(err, sarama.ErrSASLAuthenticationFailed) {
			return snapshot{}, err // retries would fail too, and may lock the user out
		}

		// connectTime is zero until a request has succeeded.
		if c.connectTime.Load() == 0 && ctx.Err() == nil {
			c.connectFailed(err)
		}

		if !wait.Sleep(ctx, min(c.backoff(retries), time.Until(deadline))) {
			return snapshot{}, fmt.Errorf("%w; gave up: %w", err, context.Cause(ctx))
		}
		if !time.Now().Before(deadline) {
			return snapshot{}, fmt.Errorf("%w; gave up after %v: %w", err, limit, context.DeadlineExceeded)
		}
	}
}

// backoff returns the delay after the given number of retries. Sarama gives up
// after Metadata.Retry.Max retries, so it can do without a delay. This client
// keeps trying, and would spin.
func (c *client) backoff(retries int) time.Duration {
	retry := c.conf.Metadata.Retry
	own := wait.Backoff(retryFirst, retryMost, retries+1)
	delay := retry.Backoff
	switch {
	case retry.BackoffFunc != nil:
		delay = retry.BackoffFunc(retries, retry.Max)
	case retry.Backoff == conn.SaramaDefaults().Metadata.Retry.Backoff:
		return own
	}
	if delay < retryLeast && retries >= retry.Max {
		return own
	}
	return delay
}

// fetchOnce returns the first response of any broker.
func (c *client) fetchOnce(ctx context.Context, names []string, keep metadata.Filter) (snapshot, error) {
	select {
	case c.busy <- struct{}{}:
		defer func() { <-c.busy }()
	case <-ctx.Done():
		return snapshot{}, context.Cause(ctx)
	}

	began := time.Now()
	r, err := c.cache.Refresh(ctx, names, keep)
	if err != nil {
		return snapshot{}, err
	}

	c.connectTime.CompareAndSwap(0, max(1, int64(time.Since(began))))
	s := decode(r, names)
	if len(s.found) < len(names) {
		c.cache.Rotate(unconfirmedGrace / 2) // another broker may have the missing topics
	}
	return s, nil
}

// verify asks other brokers about expected topics that look deleted or
// recreated in result. Without topic ids, fewer partitions indicate a
// recreation. One broker's metadata may be stale, and trusting it would discard
// the consumer's positions. So a topic stays unchanged while any broker still
// has it.
func (c *client) verify(ctx context.Context, result *snapshot) {
	expected := c.expected()
	has := func(s *snapshot, name string) bool {
		is, ok := s.found[name]
		if was := expected[name]; is.ID == (ID{}) || was.ID == (ID{}) {
			return ok && is.Partitions >= was.Partitions
		}
		return is.ID == expected[name].ID
	}

	var disputed []string
	for _, name := range result.namesAndFound(result.names) {
		if _, ok := expected[name]; ok && !has(result, name) && !slices.Contains(result.denied, name) {
			disputed = append(disputed, name)
		}
	}
	result.unconfirmed = len(disputed) > 0
	if !result.unconfirmed || len(result.nodes) < 2 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, verifyTimeout+2*time.Duration(c.connectTime.Load()))
	defer cancel()
	addrs := slices.Collect(maps.Values(result.nodes))[:min(verifyBrokers, len(result.nodes))] // any brokers will do
	responses := make(chan snapshot)
	for _, addr := range addrs {
		go func() {
			var other snapshot
			// A failed request is no evidence about the topics.
			if r, err := c.cache.AskAt(ctx, addr, disputed); err == nil {
				other = decode(r, disputed)
			}
			responses <- other
		}()
	}

	responded := 0
	for range addrs {
		other := <-responses
		if other.found != nil {
			responded++
		}
		for _, name := range disputed {
			if has(&other, name) {
				result.found[name] = other.found[name]
				delete(result.failed, name)
				c.rotate() // the usual broker may be stale
			}
		}
	}

	// A single response may come from the broker that is in doubt.
	result.unconfirmed = responded < 2
}

// rotate sends the next request to another broker, unless a request is in
// flight.
func (c *client) rotate() { c.cache.Rotate(0) }
