package faultsim

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/strategy"
)

// offsetChecker checks that committed offsets never decrease, except after a
// rewind or a topic's recreation. It also tolerates a late commit from a broken
// connection or for a deleted topic. [World.Unsettled] requires the member to
// restore the right offset after such a commit.
type offsetChecker struct {
	read int // the number of log records checked so far
	last map[strategy.TopicPartition]stored

	// partitions whose offset was overwritten by a commit for a deleted topic
	overwritten map[strategy.TopicPartition]bool
}

type stored struct {
	offset int64
	source source
}

func (c *offsetChecker) after(w *World) error {
	for ; c.read < len(w.log); c.read++ {
		switch r := w.log[c.read].(type) {
		case coordinator.GroupRecord:
			if r.Deleted {
				clear(c.last)
			}
		case coordinator.OffsetRecord:
			from := w.sources[c.read]
			from.late = from.stray(w, r.Topic)
			if err := c.record(&r, from); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *offsetChecker) record(r *coordinator.OffsetRecord, from source) error {
	tp, before := r.TopicPartition, c.last[r.TopicPartition]
	if r.Deleted {
		delete(c.last, tp)
		return nil
	}
	c.last[tp] = stored{r.Offset.Offset, from}
	mended := before.source.late || from.late
	switch to, rewound := from.p.app.rewinds[tp]; {
	case r.Offset.Offset >= before.offset, c.overwritten[tp]:
	case mended && before.source.p == from.p:
	case rewound && r.Offset.Offset >= to.offset:
	default:
		return fmt.Errorf("the offset of %s-%d goes back from %d to %d", tp.Topic, tp.Partition, before.offset, r.Offset.Offset)
	}
	return nil
}

// at returns a partition's committed offset.
func (c *offsetChecker) at(w *World, tp strategy.TopicPartition) int64 {
	_ = c.after(w)
	return c.last[tp].offset
}
