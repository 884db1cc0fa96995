package consumer

import (
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// addHooks gives OnAssign what a store of offsets needs from the consumer.
func (h *host) addHooks(a *callbacks.Assignment) {
	a.SeekFunc, a.TopicIDs = h.driver.consumer.Seek, map[string][16]byte{}
	for _, added := range a.Added {
		a.TopicIDs[added.Topic] = h.driver.topics.id(added.Topic)
	}
}

// repositioned reports whether a handler's error only announces its own seek.
func (w *handling) repositioned(err error) bool {
	if !w.sought() || !errors.Is(err, callbacks.ErrRepositioned) {
		return false
	}
	w.log.Warn("handler repositioned its partition", "partition", name(w.at), "error", err)
	return true
}

// A resultWriter is a Config.Callbacks that commits after handlers have
// returned. Package transact has one.
type resultWriter interface {
	// WriteError returns why results cannot be committed, or nil.
	WriteError() error
	// FirstUncommitted returns the first offset whose results are pending.
	FirstUncommitted(p strategy.TopicPartition) (offset int64, ok bool)
}

// withWriteError adds the error of a resultWriter to err.
func (c *Consumer) withWriteError(err error) error {
	if w, ok := c.cfg.Callbacks.(resultWriter); ok {
		if failure := w.WriteError(); failure != nil {
			return errors.Join(err, failure)
		}
	}
	return err
}

// publicStats is stats, with records whose results are pending as unprocessed.
func (w *worker) publicStats() PartitionStats {
	s := w.stats()
	if results, ok := w.consumer.cfg.Callbacks.(resultWriter); ok {
		if first, pending := results.FirstUncommitted(w.at); pending {
			s.Position = min(s.Position, first)
		}
	}
	return s
}
