package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

const (
	lookupBackoff = 100 * time.Millisecond
	// A broker that reports a topic as gone or replaced is checked against this
	// many brokers, which have opinionTime to respond, beyond the time to connect.
	opinions    = 5
	opinionTime = time.Second / 2
	// soleGrace is how long a topic must stay missing to count as deleted, if no
	// second broker confirms it. A broker that has restarted knows no topics at
	// first.
	soleGrace = 5 * time.Second
)

// A lookup asks brokers what topics there are. It is safe for concurrent use.
type lookup struct {
	conf    *sarama.Config
	brokers *conn.Directory
	known   func() map[string]topic // the topics that the caller believes exist

	connecting atomic.Int64 // nanoseconds that the first request took, with its dial

	asking chan struct{} // held while asker is used
	asker  *conn.Asker
}

func newLookup(conf *sarama.Config, brokers *conn.Directory, known func() map[string]topic) *lookup {
	own := *conf
	own.Version = sarama.MaxVersion // so that brokers that have IDs tell them, whatever else is to be spoken
	return &lookup{conf: &own, brokers: brokers, known: known, asking: make(chan struct{}, 1),
		asker: newLookupAsker(&own)}
}

func newLookupAsker(conf *sarama.Config) *conn.Asker {
	return conn.NewAsker(conf, min(lookTime/3, conf.Net.ReadTimeout))
}

// A sight is what brokers say of topics.
type sight struct {
	names   []string // that were looked for
	found   map[string]topic
	refused []string         // that the user may not see
	odd     map[string]error // with an error that does not say whether they exist
	nodes   map[int32]string // addresses of brokers, by node id
	sole    bool             // only one broker says that known topics are missing
}

// ask asks for topics by their names until a broker answers, or for all if there is a function that says which to keep. Topics that do not exist
// are neither found nor refused.
//
// It starts no attempt after lookTime, but waits for a dial that is under way.
func (l *lookup) ask(ctx context.Context, names []string, keep func(name string, internal bool) bool) (sight, error) {
	limit := lookTime
	if timeout := l.conf.Metadata.Timeout; timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
		limit = timeout
	}
	deadline := time.Now().Add(limit)
	var err error
	for retries := 0; ; retries++ {
		s, failed := l.askOne(ctx, names, keep)
		if failed == nil {
			l.verify(ctx, &s)
			return s, nil
		}
		if err == nil || ctx.Err() == nil { // what was cut short says less than what came before
			err = failed
		}
		if errors.Is(err, sarama.ErrSASLAuthenticationFailed) {
			return sight{}, err // the same login is refused again, and too many lock a user out
		}
		if !pause(ctx, min(l.backoff(retries), time.Until(deadline))) {
			return sight{}, errors.Join(context.Cause(ctx), err)
		}
		if !time.Now().Before(deadline) {
			return sight{}, errors.Join(context.DeadlineExceeded, err)
		}
	}
}

// backoff returns the wait before the next attempt.
func (l *lookup) backoff(retries int) time.Duration {
	switch retry := l.conf.Metadata.Retry; {
	case retry.BackoffFunc != nil:
		return retry.BackoffFunc(retries, retry.Max)
	case retry.Backoff != saramaDefaults().Metadata.Retry.Backoff:
		return retry.Backoff
	}
	return lookupBackoff
}

// askOne returns the first response of any broker.
func (l *lookup) askOne(ctx context.Context, names []string, keep func(name string, internal bool) bool) (sight, error) {
	select {
	case l.asking <- struct{}{}:
		defer func() { <-l.asking }()
	case <-ctx.Done():
		return sight{}, context.Cause(ctx)
	}
	began := time.Now()
	s, err := conn.Ask(ctx, l.asker, l.brokers.Addrs(), metadataOf(names, keep))
	if err != nil {
		return s, err
	}
	l.connecting.CompareAndSwap(0, max(1, int64(time.Since(began))))
	l.brokers.Replace(s.nodes)
	if len(s.found) < len(names) {
		l.asker.Rotate(soleGrace / 2) // another broker may know more
	}
	return s, nil
}

// metadataOf returns a function that asks one broker.
func metadataOf(names []string, keep func(name string, internal bool) bool) func(*sarama.Broker) (sight, error) {
	return func(b *sarama.Broker) (s sight, err error) {
		request := sarama.NewMetadataRequest(sarama.MaxVersion, names)
		request.AllowAutoTopicCreation = false
		resp, err := b.GetMetadata(request)
		if err == nil && len(resp.Brokers) == 0 {
			err = errors.New("it knows no brokers yet")
		}
		if err == nil {
			s = read(resp, keep)
		}
		if err != nil {
			return sight{}, fmt.Errorf("broker %s: %w", b.Addr(), err)
		}
		s.names, s.nodes = names, nodes(resp)
		return s, nil
	}
}

// verify asks other brokers about known topics that s lacks, or has with another
// id or, without ids, fewer partitions. Believing that costs the consumer its
// positions, and one broker's metadata may be stale. So a topic stays as known
// while any broker has it.
func (l *lookup) verify(ctx context.Context, s *sight) {
	known := l.known()
	has := func(s *sight, name string) bool {
		is, ok := s.found[name]
		if was := known[name]; is.id == (topicID{}) || was.id == (topicID{}) {
			return ok && is.Partitions >= was.Partitions
		}
		return is.id == known[name].id
	}
	var disputed []string
	for _, name := range sortedNames(slices.AppendSeq(slices.Clone(s.names), maps.Keys(s.found))) {
		if _, ok := known[name]; ok && !has(s, name) && !slices.Contains(s.refused, name) {
			disputed = append(disputed, name)
		}
	}
	if s.sole = len(disputed) > 0; !s.sole || len(s.nodes) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, opinionTime+2*time.Duration(l.connecting.Load()))
	defer cancel()
	addrs := slices.Collect(maps.Values(s.nodes))[:min(opinions, len(s.nodes))] // any of them
	answers := make(chan sight)
	for _, addr := range addrs {
		go func() {
			asker := newLookupAsker(l.conf)
			other, _ := conn.Ask(ctx, asker, []string{addr}, metadataOf(disputed, nil)) // a failure is no opinion
			asker.Close()
			answers <- other
		}()
	}
	answered := 0
	for range addrs {
		other := <-answers
		if other.found != nil {
			answered++
		}
		for _, name := range disputed {
			if has(&other, name) {
				s.found[name] = other.found[name]
				delete(s.odd, name)
				l.rotate()
			}
		}
	}
	s.sole = answered < 2
}

// rotate has another broker asked next, unless a request is under way.
func (l *lookup) rotate() {
	select {
	case l.asking <- struct{}{}:
		l.asker.Close()
		<-l.asking
	default:
	}
}

// hangUp closes the connection to the broker that was asked last.
func (l *lookup) hangUp() {
	l.asking <- struct{}{}
	defer func() { <-l.asking }()
	l.asker.Close()
}

// A doubt counts how often in a row a known topic was missing.
type doubt struct {
	count int
	since time.Time
}

// add counts once more, and reports whether the topic now counts as deleted.
func (d *doubt) add(s *sight, interval time.Duration) (deleted bool) {
	if d.count++; d.count == 1 {
		d.since = time.Now()
	}
	return d.count >= 2 && (!s.sole || time.Since(d.since) >= min(soleGrace, interval))
}

// expectedTopics returns the known topics, and a zero one for each named topic
// that was not reported as missing yet.
func expectedTopics(known map[string]topic, named []string, missing map[string]bool) map[string]topic {
	expected := make(map[string]topic, len(known))
	for _, name := range named {
		if !missing[name] {
			expected[name] = topic{}
		}
	}
	maps.Copy(expected, known)
	return expected
}
