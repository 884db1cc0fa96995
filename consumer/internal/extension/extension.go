// Package extension is how packages saramagroup and transact get what the
// public API of package consumer does not offer.
//
// Package consumer imports this one, so [New] and [RunSessions] cannot name its
// types. They reach them through slots that those types embed. A slot has only
// private fields and methods, and so adds no name to the public API.
package extension

import (
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// New is consumer.New with options. Pass that function as newConsumer.
func New[Config, Consumer any, P configPointer[Config]](
	newConsumer func(Config) (Consumer, error), cfg Config, opts Options,
) (Consumer, error) {
	P(&cfg).configSlot().opts = opts
	return newConsumer(cfg)
}

// A ConfigSlot is embedded in consumer.Config, and holds the options.
type ConfigSlot struct{ opts Options }

func (s *ConfigSlot) configSlot() *ConfigSlot { return s }

type configPointer[Config any] interface {
	*Config
	configSlot() *ConfigSlot
}

// OptionsIn returns the options that [New] has put into a slot.
func OptionsIn(s ConfigSlot) Options { return s.opts }

// Options change a consumer. The zero value changes nothing.
type Options struct {
	// DropIn selects Sarama's rules, which consumer/saramadropin.go lists.
	DropIn bool
	// UserData is sent for an assignor that makes none.
	UserData []byte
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
