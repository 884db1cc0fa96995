// Package leaderepoch decides which committed leader epochs may be used to
// detect a log truncation.
//
// Sarama's AddMessageToTxn commits epoch 0 for any record, and so does its
// admin client unless the caller sets LeaderEpoch. After a change of leader,
// that looks like a truncation, and all records since the first epoch would
// repeat. But 0 is also the true epoch of a partition's first records. So a
// member tags its own commits of epoch 0, and doubts others.
package leaderepoch

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// None stands for no leader epoch.
const None = -1

// ownPrefix begins all metadata that a member writes, except transact's marks.
const ownPrefix = "assignkit:"

// Trusted returns a commit's leader epoch, or [None] if it may be false.
//
// The application's metadata takes the place of a tag, as other tools may read
// it. So epoch 0 counts with any metadata: a false one only repeats records.
func Trusted(epoch int32, metadata string) int32 {
	if epoch == 0 && metadata == "" {
		return None
	}
	return epoch
}

// TrustedInTransactions is like [Trusted] for package transact, which must not
// repeat records, and whose commits never have the application's metadata.
func TrustedInTransactions(epoch int32, metadata string) int32 {
	if epoch == 0 && !commitguard.IsMark(metadata) && !strings.HasPrefix(metadata, ownPrefix) {
		return None
	}
	return epoch
}

// Tag returns an offset whose epoch [Trusted] accepts. That epoch must be true.
// The tag is an empty list of finished records, which no application sees.
func Tag(o wire.Offset) wire.Offset {
	if needsTag(o) {
		o.Metadata = finished.Empty
	}
	return o
}

// A Tagger tags a member's commits, until the broker's
// offset.metadata.max.bytes proves too low for that. The zero value is ready to
// use. It is safe for concurrent use.
type Tagger struct {
	// InStore reports whether a partition's commits get [finished.InStore], which
	// serves as the epoch's tag too. It may be nil.
	InStore func(strategy.TopicPartition) bool

	refused atomic.Bool
}

// Tag returns the offsets to send, and does not change list. Call note with
// their error codes.
func (t *Tagger) Tag(list []wire.Offset) (tagged []wire.Offset, note func([]wire.Code)) {
	if t.refused.Load() || !slices.ContainsFunc(list, t.changes) {
		return list, func([]wire.Code) {}
	}

	tagged = make([]wire.Offset, len(list))
	for i, o := range list {
		if t.needsStoreTag(o) {
			o.Metadata = finished.InStore
		}
		tagged[i] = Tag(o)
	}
	return tagged, func(codes []wire.Code) {
		for i, code := range codes {
			if sarama.KError(code) == sarama.ErrOffsetMetadataTooLarge && tagged[i].Metadata != list[i].Metadata {
				t.refused.Store(true)
			}
		}
	}
}

func (t *Tagger) changes(o wire.Offset) bool { return needsTag(o) || t.needsStoreTag(o) }

func (t *Tagger) needsStoreTag(o wire.Offset) bool {
	return o.Offset >= 0 && o.Metadata == "" && t.InStore != nil && t.InStore(o.TopicPartition)
}

func needsTag(o wire.Offset) bool {
	return o.Offset >= 0 && Trusted(o.LeaderEpoch, o.Metadata) != o.LeaderEpoch
}
