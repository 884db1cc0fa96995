package consumer

import (
	"context"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
	"github.com/assignkit/assignkit/strategy"
)

// dropInRules lists where a member of package saramagroup differs from other
// consumers, apart from its delivery. The zero value is the usual consumer.
// Give each new difference a field here.
type dropInRules struct {
	// Configuration and connections.

	// anyBrokerAddress checks no address. Sarama skips those that it cannot
	// dial.
	anyBrokerAddress bool
	// lenientConfig accepts an old Version, a ChannelBufferSize, and
	// ApiVersionsRequest turned off, as Sarama's group does. It leaves a config
	// without Sarama's defaults to Sarama's own validation.
	lenientConfig bool
	// lenientVersions sends the requests and versions of Sarama's group, so
	// that its mocks and old brokers work. It reaches each connection through
	// transport.Pin, which is Sarama's proxy dialer.
	lenientVersions bool
	// bufferFollowsFetch derives the default PartitionBuffer from the fetch
	// size, as Sarama holds one fetch for each partition.
	bufferFollowsFetch bool
	// saramaIsolation leaves the isolation level to Sarama's configuration,
	// whose default delivers aborted records.
	saramaIsolation bool
	// fullReadTimeout gives a request to the coordinator all of
	// Net.ReadTimeout, even if that exceeds a third of the rebalance timeout.
	fullReadTimeout bool
	// outlastsDenial keeps the member running after a group request or an
	// offset fetch that is not authorized, except for a KIP-848 heartbeat.
	outlastsDenial bool

	// Offsets.

	// noGuessing counts a partition as added, and so reads it from its start,
	// only if a member saw it appear.
	noGuessing bool
	// readerFindsEnd leaves the lookup of a log's end to the partition's
	// reader.
	readerFindsEnd bool
	// skipsBeyondEnd makes OutOfRangeAuto go to the log's end for an offset
	// beyond it, under OffsetNewest. Programs for Sarama skip records that way.
	skipsBeyondEnd bool
	// saramaEpochs commits no leader epoch, and clears those that it finds.
	// Sarama repeats the epoch that it found in all its commits, which later
	// looks like a truncation.
	saramaEpochs bool
	// exactCommits commits the marked offsets as they are, even negative ones,
	// and skips no gap in the log.
	exactCommits bool
	// singleAttempt fails a commit at its first failed attempt. The session
	// retries it.
	singleAttempt bool
	// onlyRepairs does not renew the unchanged offsets of a classic group.
	// Sarama renews nothing, and seldom needs to.
	onlyRepairs bool
	// omitsCommitErrors leaves failed commits out of the member's result, as
	// Sarama's Close does.
	omitsCommitErrors bool

	// Membership.

	// fullRevokeTime gives a revocation the whole rebalance timeout. Under
	// KIP-848, it applies only at shutdown.
	fullRevokeTime bool
	// revokesBeforeJoin makes a rebalance wait for a slow revocation, if
	// HandOver is off.
	revokesBeforeJoin bool
	// saramaReasons words the reasons of JoinGroup and LeaveGroup as Sarama
	// does.
	saramaReasons bool
	// refreshOnSubscribe fetches metadata when the subscription changes,
	// whatever Start is, because the member rejoins at once.
	refreshOnSubscribe bool
	// callerRestarts ends a member that must start over, as after a move to
	// another cluster. Package saramagroup starts the next one.
	callerRestarts bool
	// trialIgnoresRecords judges a revision without knowing which records the
	// handler has begun, because a claim's buffer hides that.
	trialIgnoresRecords bool

	// Warnings.

	// noEagerWarning is silent about eager assignors. Sarama is eager too, and
	// package saramagroup has its own options.
	noEagerWarning bool
	// saramaAdvice explains a skipped hand-over in terms of Consume, as the
	// application never sees Run.
	saramaAdvice bool
}

// saramaRules turns on every difference.
var saramaRules = dropInRules{
	anyBrokerAddress:   true,
	lenientConfig:      true,
	lenientVersions:    true,
	bufferFollowsFetch: true,
	saramaIsolation:    true,
	fullReadTimeout:    true,
	outlastsDenial:     true,

	noGuessing:        true,
	readerFindsEnd:    true,
	skipsBeyondEnd:    true,
	saramaEpochs:      true,
	exactCommits:      true,
	singleAttempt:     true,
	onlyRepairs:       true,
	omitsCommitErrors: true,

	fullRevokeTime:      true,
	revokesBeforeJoin:   true,
	saramaReasons:       true,
	refreshOnSubscribe:  true,
	callerRestarts:      true,
	trialIgnoresRecords: true,

	noEagerWarning: true,
	saramaAdvice:   true,
}

// outOfRangePolicy returns what the fetcher does for c.OutOfRange.
func (c *Config) outOfRangePolicy() fetch.OutOfRange {
	if c.dropIn.skipsBeyondEnd && c.OutOfRange == OutOfRangeAuto &&
		c.Sarama.Consumer.Offsets.Initial == sarama.OffsetNewest {
		return fetch.Nearest
	}
	return c.OutOfRange.policy()
}

// runDropIn runs a member of package saramagroup.
func (c *Consumer) runDropIn(ctx context.Context, sessions *dropin.Sessions) error {
	// The sessions commit the marked offsets, so the member must not commit
	// what it has delivered.
	cfg := c.cfg
	cfg.Commits = CommitManual
	cfg.Callbacks = sessions.Callbacks(cfg.Callbacks)
	return c.run(ctx, &cfg, dropInDelivery{sessions, c.cfg.Commits == CommitAuto})
}

// A dropInDelivery passes a member's records to the sessions of package
// saramagroup.
type dropInDelivery struct {
	*dropin.Sessions
	autoCommit bool // marked offsets are committed automatically
}

func (d dropInDelivery) properties() deliveryProperties {
	return deliveryProperties{marks: true, outcome: d.Outcome}
}

func (d dropInDelivery) isInUse() bool { return d.InSession() }

func (d dropInDelivery) bind(m *member) {
	cfg := m.cfg
	d.Bind(dropin.Member{
		Loop: m.loop, Table: m.table, Starts: m.starts, Committer: m.committer, Shutdown: m.shutdown,
		Problems: &m.problems, Log: m.log,

		Eager: isEager(cfg.Assignors), BrokerAssigns: cfg.brokerAssigns(), AutoCommit: d.autoCommit, Start: cfg.Start,
		CommitInterval: cfg.CommitInterval, RevokeTimeout: cfg.RevokeTimeout, SlowCall: m.slowCallback(),
		ChannelRecords: cfg.channelRecords(),

		Enter: enterCode, CommitContext: m.assignments.CommitContext, Returned: m.watchdog.Returned,
		HandlerRuns: m.assignments.HandlerRuns,
		Stuck: func(p strategy.TopicPartition, offset int64, after time.Duration) {
			m.observe(HandlerStuck{Err: &StuckError{Partition: p, Offset: offset, For: after}, Lost: true})
		},
		Quit: m.loop.Quit, GiveUp: m.loop.GiveUp, Began: m.starts.Began, SetSeeds: m.brokers.SetSeeds,
		TopicProblems: m.topics.Problems, Leads: func() bool { return m.loop.Status().Leader },
	})
}

func (d dropInDelivery) dispatcher(s *sink, w *partition.Worker) partition.Dispatcher {
	if len(s.cfg.Sarama.Consumer.Interceptors) == 0 {
		return d.Dispatcher(w, s.watch, nil)
	}

	// As in Sarama, an interceptor's panic is logged, and the record is still
	// delivered.
	return d.Dispatcher(w, s.watch, func(msg *sarama.ConsumerMessage) {
		offset := msg.Offset
		for _, interceptor := range s.cfg.Sarama.Consumer.Interceptors {
			err := enterInline(s, offset, func() error {
				interceptor.OnConsume(msg)
				return nil
			})
			if err != nil {
				s.logRepeated(slog.LevelError, "an interceptor failed",
					"partition", name(s.At), "offset", offset, "error", err)
			}
		}
	})
}

func (d dropInDelivery) rebalanceBegan() { d.Rebalancing() }

func (d dropInDelivery) rebalanceEnded(e *loop.Rebalance) {
	// Setup waits for partitions that are being handed over.
	nothing := len(e.Assigned) == 0 && !e.Expecting
	d.Rebalanced(dropin.Identity{MemberID: e.MemberID, Generation: e.Generation}, e.Topics, nothing)
}

func (dropInDelivery) late(e HandlerCancelled) Event { return e }

func (d dropInDelivery) end(*member) error {
	d.End()
	return nil
}
