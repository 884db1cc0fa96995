package consumer

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// logEvent logs an event, followed by further key-value pairs.
func logEvent(log *slog.Logger, e Event, more ...any) {
	for _, describe := range []func(Event) logLine{groupLine, processingLine, readingLine} {
		if l := describe(e); l.text != "" {
			log.Log(context.Background(), l.level, l.text, slices.Concat(l.args, more)...)
			return
		}
	}
	log.Info("event", "event", e)
}

// A logLine is the log entry for an event. The zero value means no entry.
type logLine struct {
	level slog.Level
	text  string
	args  []any
}

func line(level slog.Level, text string, args ...any) logLine { return logLine{level, text, args} }

// withError adds an error, unless it is nil.
func (l logLine) withError(err error) logLine {
	if err != nil {
		l.args = append(l.args, "error", err)
	}
	return l
}

// troubleLine returns the log entry for a failure, or for the recovery if err
// is nil.
func troubleLine(err error, failed, recovered string, args ...any) logLine {
	if err == nil {
		return line(slog.LevelInfo, recovered, args...)
	}
	return line(slog.LevelWarn, failed, args...).withError(err)
}

func groupLine(e Event) logLine {
	switch e := e.(type) {
	case RebalanceBegan:
		return line(slog.LevelInfo, "rebalance began", "generation", e.Generation, "reason", e.Reason)
	case RebalanceEnded:
		if e.ByBroker {
			e.Assignor = "broker"
		}
		return line(slog.LevelInfo, "rebalance ended",
			"member", e.MemberID, "generation", e.Generation, "assignor", e.Assignor, "leader", e.Leader,
			"reason", e.Reason, "joined", e.Joined, "took", e.Took)
	case PartitionsUnassigned:
		return line(slog.LevelWarn, diagnose.UnassignedMessage,
			"generation", e.Generation, "assignor", e.Assignor, "count", strategy.Count(e.Partitions),
			"partitions", partition.Names(e.Partitions), "reasons", e.Reasons)
	case AssignorReplaced:
		args := []any{"generation", e.Generation, "assignor", e.Assignor}
		if !e.Replaced {
			return line(slog.LevelInfo, "the members' assignor assigns the group again", args...)
		}
		return line(slog.LevelWarn, "the broker assigns the group and ignores the configured assignor, "+
			"because a member uses group.protocol=consumer (KIP-848)", args...)
	case CallbackReturned:
		l := line(slog.LevelDebug, "callback returned",
			"callback", e.Callback, "partitions", partition.Ranges(e.Partitions), "took", e.Took)
		if e.Err != nil {
			l.level, l.text = slog.LevelError, "callback failed"
		}
		return l.withError(e.Err)
	case CallbackBlocked:
		return line(slog.LevelWarn, "callback blocks the group", "callback", e.Callback, "for", e.For, "left", e.Left)
	case SentinelTrouble:
		return troubleLine(e.Err, "the member is not guarded by a sentinel",
			"the member is guarded by a sentinel again")
	case GroupTrouble:
		return line(slog.LevelWarn, "group membership has a problem").withError(e.Err)
	case CoordinatorLost:
		return line(slog.LevelWarn, "group coordinator unavailable").withError(e.Err)
	case CoordinatorFound:
		return line(slog.LevelInfo, "group coordinator available again", "after", e.Away)
	}
	return logLine{}
}

func processingLine(e Event) logLine {
	switch e := e.(type) {
	case CommitReturned: // a failure is returned to the application, or logged as CommitFailed
		return line(slog.LevelDebug, "commit returned",
			"partitions", len(e.Offsets), "automatic", e.Automatic, "took", e.Took).withError(e.Err)
	case CommitFailed:
		return line(slog.LevelError, "commit failed", "error", e.Err)
	case HandlerFailed:
		l := line(slog.LevelError, "handler failed",
			"topic", e.Err.Partition.Topic, "partition", e.Err.Partition.Partition,
			"offset", e.Err.Offset, "attempt", e.Attempt, "next", e.Next)
		if e.Err.Records > 0 {
			l.args = append(l.args, "records", e.Err.Records)
		}
		return l.withError(e.Err.Err)
	case HandlerStuck:
		return line(slog.LevelError, "handler is stuck", "lost", e.Lost, "error", e.Err)
	case HandlerCancelled:
		return line(slog.LevelWarn, "handler cancelled: it delayed a revocation for too long",
			"partition", name(e.Partition), "offset", e.Offset, "after", e.After)
	case PollerSlow:
		return line(slog.LevelWarn, "polled records delayed a revocation for too long",
			"partition", name(e.Partition), "offset", e.Offset, "after", e.After, "held", e.Held)
	case PartitionBlocked:
		return line(slog.LevelWarn, "partition stopped at a limit",
			"partition", name(e.Partition), "limit", e.Limit, "offset", e.Offset, "pending", e.Pending)
	case HandlerReturned:
		return line(slog.LevelInfo, "stuck handler returned", "partition", name(e.Partition))
	}
	return logLine{}
}

func readingLine(e Event) logLine {
	switch e := e.(type) {
	case OffsetOutOfRange:
		return line(slog.LevelError, "offset out of range",
			"partition", name(e.Partition), "wanted", e.Wanted, "start", e.Start, "end", e.End, "next", e.Next)
	case LogTruncated:
		return line(slog.LevelWarn, "log truncated",
			"partition", name(e.Partition), "wanted", e.Wanted, "diverged", e.Diverged, "next", e.Next)
	case Throttled:
		return line(slog.LevelDebug, "fetch throttled", "broker", e.Broker, "for", e.For)
	case ReadTrouble:
		if errors.Is(e.Err, ErrOpenTransaction) {
			return line(slog.LevelWarn, "partition waits for an open transaction",
				"partition", name(e.Partition), "error", e.Err)
		}
		return troubleLine(e.Err, "partition fetch failed", "partition fetch recovered", "partition", name(e.Partition))
	case LeaderMoved:
		return line(slog.LevelInfo, "partition leader moved",
			"partition", name(e.Partition), "from", e.From, "to", e.To, "epoch", e.Epoch)
	case FetchRestarted:
		return line(slog.LevelWarn, "partition fetch stalled; restarting it",
			"partition", name(e.Partition), "for", e.For, "next", e.Next)
	case TopicMissing:
		return line(slog.LevelWarn, "topic does not exist; waiting for it", "topic", e.Topic)
	case TopicFound:
		return line(slog.LevelInfo, "topic found", "topic", e.Topic, "partitions", e.Partitions)
	case TopicRecreated:
		return line(slog.LevelWarn, "topic was deleted and recreated", "topic", e.Topic, "partitions", e.Partitions)
	case TopicsMatched:
		removed := partition.FirstFew(e.Removed)
		if len(e.Topics) == 0 {
			return line(slog.LevelWarn, "no topic matches the pattern; waiting for one", "removed", removed,
				"hint", "a pattern is a regular expression that must match the whole name, such as tenant-.*")
		}
		return line(slog.LevelInfo, "topics match the pattern",
			"topics", len(e.Topics), "added", partition.FirstFew(e.Added), "removed", removed)
	case RangeEnded:
		return line(slog.LevelInfo, "partition read to its end", "partition", name(e.Partition), "next", e.Next)
	}
	return logLine{}
}
