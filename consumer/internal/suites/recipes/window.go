package recipes

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// WindowSize is the number of offsets that a Window covers.
const WindowSize = 1000

// An Entry is what a Window keeps of a record.
type Entry struct {
	Offset int64
	Value  string
}

// A Window holds a partition's latest records, oldest first.
type Window struct{ Entries []Entry }

// Add moves the window so that it ends with m.
func (w *Window) Add(ctx context.Context, source consumer.ReaderConfig, m *consumer.Message) error {
	from := max(0, m.Offset+1-WindowSize)
	switch n := len(w.Entries); {
	case n > 0 && m.Offset == w.Entries[n-1].Offset: // a retry
		w.Entries = w.Entries[:n-1]
	case n == 0 || m.Offset < w.Entries[n-1].Offset: // a new owner or a seek back
		source.Ranges = []consumer.Range{{
			Topic: m.Topic, Partitions: []int32{m.Partition},
			From: callbacks.Start{From: callbacks.FromOffset, Offset: from},
			To:   consumer.End{To: consumer.ToOffset, Offset: m.Offset},
		}}
		reader, err := consumer.NewReader(source)
		if err != nil {
			return err
		}
		var entries []Entry
		err = reader.Run(ctx, func(_ context.Context, old *consumer.Message) error {
			entries = append(entries, Entry{old.Offset, string(old.Value)})
			return nil
		})
		if err != nil {
			return err
		}
		w.Entries = entries
	}
	w.Entries = append(w.Entries, Entry{m.Offset, string(m.Value)})
	for w.Entries[0].Offset < from {
		w.Entries = w.Entries[1:]
	}
	return nil
}

// KeepWindows sets callbacks that keep a Window for each partition. It returns
// a handler that calls process with each record and its window.
func KeepWindows(cfg *consumer.Config, process func(*consumer.Message, *Window) error) consumer.Handler {
	windows := &callbacks.PartitionState[*Window]{
		Load: func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (*Window, error) {
			return &Window{}, nil
		},
	}
	cfg.Callbacks = windows
	source := consumer.ReaderConfig{ // no Group
		Brokers: cfg.Brokers, Sarama: cfg.Sarama, Logger: cfg.Logger, ReadUncommitted: cfg.ReadUncommitted,
		OutOfRange: consumer.OutOfRangeEarliest, // the window may reach below the log's start
	}
	handler := func(ctx context.Context, m *consumer.Message) error {
		w, ok := windows.Get(m.At())
		if !ok {
			return consumer.ErrNotOwned // the partition was lost
		}
		if err := w.Add(ctx, source, m); err != nil {
			return err
		}
		return process(m, w)
	}
	return handler
}
