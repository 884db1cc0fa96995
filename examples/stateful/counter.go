package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A tally is a partition's state. The offset is saved with the counts, so that
// no record is counted twice. After a crash, counting resumes at the saved
// offset, whatever the group has committed.
type tally struct {
	Next   int64          `json:"next"` // offset of the next record to count
	Counts map[string]int `json:"counts"`
}

// A counter is a group member that counts records by key.
type counter struct {
	dir     string
	say     func(format string, args ...any)
	tallies *callbacks.PartitionState[*tally]
	held    atomic.Int64 // number of partitions owned
	counted atomic.Int64 // number of records counted
}

func newCounter(dir string, say func(format string, args ...any)) *counter {
	c := &counter{dir: dir, say: say}
	c.tallies = &callbacks.PartitionState[*tally]{Load: c.load, Save: c.save}
	return c
}

func (c *counter) config(brokers []string, topic string) consumer.Config {
	return consumer.Config{Brokers: brokers, Group: "stateful", Topics: []string{topic}, Callbacks: c.tallies}
}

// handle counts a record. The tally needs no lock: a partition's handler calls
// run one at a time, and finish before the tally is saved.
func (c *counter) handle(_ context.Context, m *consumer.Message) error {
	t, ok := c.tallies.Get(m.At())
	if !ok {
		return fmt.Errorf("no tally for %s-%d", m.Topic, m.Partition)
	}
	t.Counts[string(m.Key)]++
	t.Next = m.Offset + 1
	c.counted.Add(1)
	return nil
}

// load reads a partition's tally, and starts the partition at the saved offset.
func (c *counter) load(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
	t := &tally{Counts: map[string]int{}}
	data, err := os.ReadFile(c.file(p))
	switch {
	case errors.Is(err, fs.ErrNotExist) && a.Refused[p] == nil:
		// Begin at the commit, and save that before commits move on.
		c.say("%s-%d is new", p.Topic, p.Partition)
		t.Next = a.Committed[p].Offset
		if err := c.write(p, t); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, err
	default:
		if err := json.Unmarshal(data, t); err != nil {
			return nil, fmt.Errorf("%s: %w", c.file(p), err)
		}
		c.say("%s-%d loaded, %d records counted so far", p.Topic, p.Partition, t.Next)
	}
	if err := a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.Next}); err != nil {
		return nil, err
	}
	c.held.Add(1)
	return t, nil
}

// save writes a partition's tally before the partition moves. A lost partition
// is not saved, so its next owner recounts from the last file.
func (c *counter) save(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
	c.held.Add(-1)
	c.say("%s-%d saved, %d records counted so far", p.Topic, p.Partition, t.Next)
	return c.write(p, t)
}

func (c *counter) write(p strategy.TopicPartition, t *tally) error {
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	half := c.file(p) + ".new"
	if err := os.WriteFile(half, data, 0o644); err != nil {
		return err
	}
	return os.Rename(half, c.file(p)) // atomic, so no reader sees a partial file
}

func (c *counter) file(p strategy.TopicPartition) string {
	return filepath.Join(c.dir, fmt.Sprintf("%s-%d.json", p.Topic, p.Partition))
}
