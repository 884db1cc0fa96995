package transact

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// Config says what to read, and how to write. Consumer and Prefix are needed; everything else has a default, which is that of the zero value.
type Config struct {
	// Consumer is how records are read. Records of transactions that were not committed are never read, and commits are the session's:
	// IsolationLevel and Commits are not looked at. A dead letter is a result like any other, to be produced by the handler: Failure must
	// have neither DeadLetter nor ThenSkip. Callbacks see a partition's results committed before OnRevoke, or else OnLost.
	//
	// Consumer.Sarama is also how results are written, with its Net, Metadata and Producer: compression, the largest message, partitioner,
	// flush, interceptors, retries (up to 100; then the transaction is made anew). The producer is idempotent, waits for all replicas, and has one
	// request under way at a time for a broker; what says otherwise and is no default of Sarama's is refused.
	Consumer consumer.Config

	// Prefix begins the transactional ids of the group's members; the rest is random, and new with each Run. Brokers want the WRITE right on
	// them; give it for the prefix.
	Prefix string

	// Interval is how long results are gathered before they are written and committed, unless the previous transaction takes longer: a
	// short one costs brokers more, a long one has readers wait. Negative: a transaction begins when the one before has ended. 0: 100 ms.
	Interval time.Duration
	// Records and Bytes begin a transaction sooner: when results have been gathered of that many records read, or of that size. Handlers wait
	// while twice as much is there. 0: 20,000 records and 32 MiB.
	Records int
	Bytes   int64 // see Records
	// Timeout is after how long the brokers abort a transaction of a process that has died or stands still: until then, readers of results
	// that are read_committed wait behind it, and so may the next owner of its partitions. Brokers look every 10 s (by default). From the
	// first record written to the commit takes milliseconds; if it takes longer than Timeout, it is done again
	// in smaller transactions. If the results of a single batch take too long, the
	// session raises the timeout for the rest of the Run. 0: 10 s; the least is 1 s.
	Timeout time.Duration
}

// validate fills defaults in, and reports all that is wrong but what the consumer finds.
func (c *Config) validate() error {
	var errs []error
	if c.Prefix == "" {
		errs = append(errs, errors.New("transact: no prefix of transactional ids; set Config.Prefix to a name that other groups do not use, such as the group's"))
	}
	if c.Interval == 0 {
		c.Interval = 100 * time.Millisecond
	}
	if c.Records < 0 || c.Bytes < 0 {
		errs = append(errs, errors.New("transact: Records and Bytes are numbers of records and bytes, not negative"))
	}
	if c.Records == 0 {
		c.Records = 20_000
	}
	if c.Bytes == 0 {
		c.Bytes = 32 << 20
	}
	if c.Timeout == 0 {
		c.Timeout = 10 * time.Second
	}
	if c.Timeout < time.Second {
		errs = append(errs, fmt.Errorf("transact: Timeout is %v; the least is 1s", c.Timeout))
	}
	if c.Interval >= c.revokeTimeout() {
		errs = append(errs, fmt.Errorf("transact: Interval %v has to be shorter than the %v that a partition has to be revoked in; see Consumer.RevokeTimeout", c.Interval, c.revokeTimeout()))
	}
	if f := &c.Consumer.Failure; f.DeadLetter != nil || f.Then == consumer.ThenSkip {
		errs = append(errs, errors.New("transact: Consumer.Failure has DeadLetter or ThenSkip, which are no part of a transaction; have the handler produce what it cannot process to a topic for that, and return nil"))
	}
	errs = append(errs, c.checkSarama())
	if c.Consumer.Callbacks == nil {
		c.Consumer.Callbacks = callbacks.Funcs{}
	}
	if c.Consumer.Logger == nil {
		c.Consumer.Logger = slog.Default()
	}
	return errors.Join(errs...)
}

// revokeTimeout is what the consumer makes of RevokeTimeout and RebalanceTimeout.
func (c *Config) revokeTimeout() time.Duration {
	switch {
	case c.Consumer.RevokeTimeout > 0:
		return c.Consumer.RevokeTimeout
	case c.Consumer.RebalanceTimeout > 0:
		return c.Consumer.RebalanceTimeout / 2
	}
	return 30 * time.Second
}

// checkSarama refuses what a transaction cannot be had with, and has the consumer read what was committed.
func (c *Config) checkSarama() error {
	conf, zero := sarama.NewConfig(), sarama.NewConfig()
	if c.Consumer.Sarama != nil {
		*conf = *c.Consumer.Sarama
	}
	var errs []error
	if conf.Version == zero.Version {
		conf.Version = sarama.MaxVersion
	} else if !conf.Version.IsAtLeast(sarama.V2_5_0_0) {
		errs = append(errs, fmt.Errorf("transact: Consumer.Sarama.Version is %v; the least is 2.5.0, as older brokers cannot fence former members", conf.Version))
	}
	p := &conf.Producer
	if p.Transaction.ID != "" {
		errs = append(errs, errors.New("transact: Consumer.Sarama has Producer.Transaction.ID; set Config.Prefix instead: each process needs an id of its own"))
	}
	if p.RequiredAcks != zero.Producer.RequiredAcks && p.RequiredAcks != sarama.WaitForAll {
		errs = append(errs, fmt.Errorf("transact: Consumer.Sarama has Producer.RequiredAcks %d; a transaction needs WaitForAll, which is set if nothing is", p.RequiredAcks))
	}
	if p.Transaction.Timeout != zero.Producer.Transaction.Timeout {
		errs = append(errs, errors.New("transact: Consumer.Sarama has Producer.Transaction.Timeout; set Config.Timeout instead"))
	}
	if conf.Net.MaxOpenRequests > 1 && conf.Net.MaxOpenRequests != zero.Net.MaxOpenRequests {
		errs = append(errs, fmt.Errorf("transact: Consumer.Sarama has Net.MaxOpenRequests %d; an idempotent producer needs 1, which is set if nothing is", conf.Net.MaxOpenRequests))
	}
	conf.Consumer.IsolationLevel = sarama.ReadCommitted
	if conf.ClientID == zero.ClientID {
		conf.ClientID = clientID
	}
	c.Consumer.Sarama, c.Consumer.Commits = conf, consumer.CommitManual
	if err := c.producerConfig("validated").Validate(); err != nil {
		errs = append(errs, fmt.Errorf("transact: Consumer.Sarama: %w", err))
	}
	return errors.Join(errs...)
}

// clientID is how brokers know a session that says nothing else.
const clientID = "assignkit"

// mostRetries bounds Sarama's, all of which a producer that was cut off goes through before it gives up.
const mostRetries = 100

// producerConfig is what a producer is made with.
func (c *Config) producerConfig(id string) *sarama.Config {
	conf := *c.Consumer.Sarama
	conf.Metadata.Full, conf.Metadata.AllowAutoTopicCreation = false, false
	conf.Net.MaxOpenRequests = 1
	p := &conf.Producer
	p.Idempotent, p.RequiredAcks = true, sarama.WaitForAll
	p.Return.Successes, p.Return.Errors = true, true
	p.Transaction.ID, p.Transaction.Timeout = id, c.Timeout
	for _, retries := range []*int{&p.Retry.Max, &p.Transaction.Retry.Max, &conf.Metadata.Retry.Max} {
		*retries = min(*retries, mostRetries)
	}
	return &conf
}
