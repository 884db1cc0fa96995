package commit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// ErrGroupHasMembers is returned if a non-member commits offsets for a group
// that has members.
var ErrGroupHasMembers = errors.New("consumer: the group has members, and only they may commit its offsets; " +
	"stop them, or give the reader a Group of its own")

// Partitions gives access to a reader's partitions.
type Partitions interface {
	All() []*partition.Partition // sorted
	Get(strategy.TopicPartition) *partition.Partition
}

// StandaloneOptions configure a [Standalone].
type StandaloneOptions struct {
	Manual      bool
	Interval    time.Duration // the time between automatic commits
	DialTimeout time.Duration

	Client     *groupclient.Client
	Partitions Partitions
	Positions  *partition.Positions
	Log        *slog.Logger
	Fail       func(error) // ends Run
	*Reporter
}

// Standalone commits a group's offsets without being a member. It is safe for
// concurrent use.
type Standalone struct {
	StandaloneOptions
	busy   chan struct{} // a lock, held while a commit is built and sent
	tagger leaderepoch.Tagger
}

// NewStandalone returns a committer. Call Run to start automatic commits.
func NewStandalone(opts StandaloneOptions) *Standalone {
	return &Standalone{StandaloneOptions: opts, busy: make(chan struct{}, 1)}
}

// Commit commits the application's offsets, and waits for the response.
func (s *Standalone) Commit(ctx context.Context, offsets Offsets) error {
	failed := Failures{}
	var list []wire.Offset
	for p, asked := range offsets {
		switch o, err := s.Positions.Admit(p, asked); {
		case s.Partitions.Get(p) == nil:
			failed[p] = callbacks.ErrNotOwned
		case err != nil && !errors.Is(err, callbacks.ErrNotOwned): // ErrNotOwned only means that reading has not begun
			failed[p] = err
		default:
			list = append(list, o)
		}
	}
	slices.SortFunc(list, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })

	report := s.timed(ctx, offsets)
	err := s.exclusively(ctx, func(ctx context.Context) error { return s.send(ctx, list, failed) })
	if err == nil {
		err = failed.Err()
	}
	report(err)
	return err
}

// Run commits processed offsets at intervals, until ctx ends.
func (s *Standalone) Run(ctx context.Context) {
	for wait.Sleep(ctx, s.Interval) {
		_ = s.Flush(ctx) // Flush reports its own errors, and the next interval retries
	}
}

// Flush commits the processed offsets. A permanent error ends Run. If ctx ends
// before the response, the error names all partitions that were due.
func (s *Standalone) Flush(ctx context.Context) error {
	return s.exclusively(ctx, func(ctx context.Context) error {
		list, failed := s.due(), Failures{}
		report := s.timedAuto(list)

		if err := s.send(ctx, list, failed); err != nil {
			report(err)
			for _, o := range list {
				failed[o.TopicPartition] = err
			}
			return failed.Err()
		}

		report(failed.Err())
		if len(failed) == 0 {
			return nil
		}

		err := &callbacks.CommitError{Failed: failed}
		s.Failed(err)
		if errors.Is(err, ErrGroupHasMembers) || errors.Is(err, groupclient.ErrUnauthorized) {
			s.Fail(err)
		}
		return err
	})
}

// due returns the offsets to commit automatically. With manual commits, it
// returns an offset only if a gap without records, such as a transaction
// marker, follows the application's last commit. The returned offset is the end
// of that gap.
func (s *Standalone) due() (list []wire.Offset) {
	for _, p := range s.Partitions.All() {
		if s.Manual {
			if o, ok := s.Positions.Gap(p.At); ok {
				list = append(list, o)
			}
		} else if next := p.Progress.Committable(); next != partition.NoOffset && next != p.Committed.Load() {
			list = append(list, s.Positions.Offset(p.At, next))
		}
	}
	return list
}

func (s *Standalone) exclusively(ctx context.Context, commit func(context.Context) error) error {
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
		return commit(ctx)
	case <-ctx.Done():
		return fmt.Errorf("consumer: waiting for the previous commit: %w", context.Cause(ctx))
	}
}

// send commits offsets. It adds each rejected partition to the failed map.
func (s *Standalone) send(ctx context.Context, list []wire.Offset, failed Failures) error {
	if len(list) == 0 {
		return nil
	}

	defer s.pending()()
	tagged, note := s.tagger.Tag(list)
	codes, err := s.Client.CommitOutside(ctx, tagged)
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	note(codes)

	for i, o := range list {
		p, err := s.Partitions.Get(o.TopicPartition), outsiderError(codes[i])
		if p != nil {
			s.responded(p.At, codes[i], err)
		}
		if err != nil {
			failed[o.TopicPartition] = err
			continue
		}

		s.Positions.Store(o)
		if p != nil {
			p.Committed.Store(o.Offset)
		}
	}
	return nil
}

// outsiderError converts the error code of a non-member's commit to an error.
func outsiderError(code wire.Code) error {
	switch code { //nolint:exhaustive // the others need no explanation
	case wire.None:
		return nil
	case wire.UnknownMemberID, wire.IllegalGeneration, wire.RebalanceInProgress:
		return fmt.Errorf("%w (%w)", ErrGroupHasMembers, sarama.KError(code))
	case wire.GroupAuthorizationFailed:
		return fmt.Errorf("%w (%w)", groupclient.ErrUnauthorized, sarama.KError(code))
	}
	return sarama.KError(code)
}

// keepAliveInterval is a third of the shortest offsets.retention.minutes.
const keepAliveInterval = 20 * time.Second

// KeepAlive commits the group's offsets again at intervals, until ctx ends. In
// a group without members, an offset expires if it is not committed for
// offsets.retention.minutes.
func (s *Standalone) KeepAlive(ctx context.Context) {
	interval := min(max(10*s.Interval, time.Second/2), keepAliveInterval)
	for wait.Sleep(ctx, interval) {
		bounded, cancel := context.WithTimeout(ctx, interval+s.DialTimeout)
		err := s.exclusively(bounded, s.recommit)
		cancel()
		if err != nil && ctx.Err() == nil {
			s.Log.Warn("renewing committed offsets failed; retrying", "error", err)
		}
	}
}

// recommit commits the stored offsets again, to renew their timestamps.
func (s *Standalone) recommit(ctx context.Context) error {
	parts := s.Partitions.All()
	list := make([]strategy.TopicPartition, len(parts))
	for i, p := range parts {
		list[i] = p.At
	}

	// Do not wait for open transactions, because committing a transaction
	// renews its offsets anyway.
	stored, err := s.Client.CommittedWithin(ctx, list, 0)
	refused, err := groupclient.SplitRefusal(err)
	if err != nil {
		return err
	}

	var offsets []wire.Offset
	for _, p := range parts {
		if o, ok := stored[p.At]; ok {
			offsets = append(offsets, wire.Offset{
				TopicPartition: p.At, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata,
				TopicID: o.TopicID,
			})
		} else if refused[p.At] == nil {
			p.Committed.Store(partition.NoOffset) // the offset may have expired, so commit it again
		}
	}

	codes, err := s.Client.CommitOutside(ctx, offsets)
	for _, code := range codes {
		// The offsets of a group with members do not expire.
		if refusal := outsiderError(code); refusal != nil && !errors.Is(refusal, ErrGroupHasMembers) {
			return refusal
		}
	}
	return err
}
