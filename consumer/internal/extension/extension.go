// Package extension is how packages saramagroup and transact get what the
// public API of package consumer does not offer.
package extension

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// An Extension is passed to consumer.New as Config.Callbacks, so that it needs
// no public name. New takes it apart. Each one serves one consumer.
type Extension struct {
	callbacks.Callbacks // the consumer's callbacks; may be nil
	Options

	// RunSessions is set by consumer.New. It takes the place of Consumer.Run
	// for a consumer with DropIn.
	RunSessions func(context.Context, *dropin.Sessions) error
}

// Options change a consumer. The zero value changes nothing.
type Options struct {
	// DropIn selects Sarama's rules, which consumer/saramadropin.go lists.
	DropIn bool
	// Results commits in the consumer's place. It may be nil.
	Results ResultWriter
}

// A ResultWriter commits results and offsets after handlers have returned.
type ResultWriter interface {
	commit.Transactions
	// WriteError returns the error that prevents the handlers' results from
	// being committed, or nil.
	WriteError() error
	// ClusterID returns the id of the cluster that results are written to.
	ClusterID() string
	// StopConnecting ends the connection attempt that precedes Run.
	StopConnecting()
	// FirstUncommitted returns the offset of p's first record whose handler
	// results are not committed yet.
	FirstUncommitted(p strategy.TopicPartition) (offset int64, ok bool)
	// UsePartitions receives the member's partitions, and the leader epochs of
	// the records that are read.
	UsePartitions(*partition.Table, *partition.Positions)
	// UseShutdown receives the state of the member's shutdown.
	UseShutdown(*shutdown.State)
}
