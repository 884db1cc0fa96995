package wire

import (
	"cmp"
	"slices"
)

const (
	// maxCommitBytes is half of the default message.max.bytes.
	maxCommitBytes = 512 << 10
	// minCommitBytes is a size that every usable broker accepts.
	minCommitBytes = 1 << 10
	// offsetOverhead is an upper bound on the fixed-size part of a
	// __consumer_offsets record.
	offsetOverhead = 64
	// commitLimitLife is the number of responses after which a lowered limit is
	// reset. The commit that lowered it may have failed for a reason other than
	// size.
	commitLimitLife = 1000
)

// MayBeTooLarge reports whether a coordinator uses the code to refuse a commit
// for its total size. Kafka 4 uses [UnknownServerError] for that.
func (c Code) MayBeTooLarge() bool { return c == InvalidCommitOffsetSize || c == UnknownServerError }

// A CommitLimit bounds the size of commits. A coordinator writes each commit as
// one record batch, which must fit in message.max.bytes. The limit shrinks if
// the broker's setting is below the default. The zero value is ready for use.
type CommitLimit struct {
	bytes     int // the current limit; 0 means maxCommitBytes
	responses int // number of responses since the limit was lowered
}

// Fit returns how many leading offsets fit in one commit. The first offset
// always counts as fitting.
func (l *CommitLimit) Fit(group string, offsets []Offset) int {
	room := cmp.Or(l.bytes, maxCommitBytes)
	for i := range offsets {
		room -= commitBytes(group, offsets[i:i+1])
		if room < 0 {
			return max(i, 1)
		}
	}
	return len(offsets)
}

// Observe records the response to a commit. If a smaller commit may succeed, it
// lowers the limit and returns true. The caller then resends the offsets whose
// codes are [Code.MayBeTooLarge].
func (l *CommitLimit) Observe(group string, sent []Offset, codes []Code) (split bool) {
	if len(sent) > 1 && slices.ContainsFunc(codes, Code.MayBeTooLarge) {
		if size := commitBytes(group, sent); size > minCommitBytes {
			*l = CommitLimit{bytes: size / 2}
			return true
		}
	}

	l.responses++
	if l.responses >= commitLimitLife {
		*l = CommitLimit{}
	}
	return false
}

func commitBytes(group string, offsets []Offset) (size int) {
	for _, o := range offsets {
		size += offsetOverhead + len(group) + len(o.Topic) + len(o.Metadata)
	}
	return size
}
