package delivery

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
)

// The calls come from later handlers, while newer records are in flight.
func TestAKeptReusedMessageNeverActsForAnotherRecord(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		r.cfg.Commits = consumer.CommitManual
		r.Write(at(0), 0, reuseRecords)
		var kept *consumer.Message
		var highest int64
		wrong := map[string]error{} // by call

		m := r.start(func(ctx context.Context, messages []*consumer.Message) error {
			if kept == nil {
				kept = messages[0]
				return nil
			}

			kept.Key, kept.Value = nil, nil // Clone would read them while a fetch writes them
			batch := consumer.Batch{Messages: []consumer.Message{*kept}}
			nowhere := callbacks.Start{From: callbacks.FromCommitted} // so that no seek moves the partition
			for call, err := range map[string]error{
				"Commit()":         kept.Commit(ctx),
				"Clone().Commit()": kept.Clone().Commit(ctx),
				"Batch.Commit()":   batch.Commit(ctx),
				"Seek()":           kept.Seek(nowhere),
			} {
				if !strings.Contains(fmt.Sprint(err), "ReuseMessages") {
					wrong[call] = err
				}
			}
			_, next := kept.Offsets()
			highest = max(highest, next)
			return nil
		})
		m.WaitRecords(reuseRecords)
		m.Closes()

		for call, err := range wrong {
			t.Errorf("%s = %v, want an error that names ReuseMessages", call, err)
		}
		if highest != 1 {
			t.Errorf("Offsets() ends at %d, want 1", highest)
		}
		if got, _ := apitest.Stored(t, r.cluster.Addrs(), "g", "orders", 0); got > 0 {
			t.Errorf("committed offset = %d, want none", got)
		}
	})
}

func TestAReusedMessageCommitsInItsHandler(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		r.cfg.Commits = consumer.CommitManual
		r.Write(at(0), 0, reuseRecords)

		m := r.start(func(ctx context.Context, messages []*consumer.Message) error {
			if last := messages[len(messages)-1]; last.Offset == reuseRecords-1 {
				return last.Commit(ctx)
			}
			return nil
		})
		m.WaitRecords(reuseRecords)
		m.Closes()

		if got, _ := apitest.Stored(t, r.cluster.Addrs(), "g", "orders", 0); got != reuseRecords {
			t.Errorf("committed offset = %d, want %d", got, reuseRecords)
		}
	})
}
