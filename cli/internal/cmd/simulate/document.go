package simulate

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategy"
)

// chunk is the minimum buffer size of a document.
const chunk = 4 << 20

// A document builds JSON in a list of buffers. A single buffer would be copied
// each time it grew.
type document struct {
	full    [][]byte
	last    []byte
	began   int                // offset of the current step in the last buffer
	written map[string]written // each member's latest encoding
}

// written caches the JSON for a member's partitions. An unchanged list shares
// its memory between steps, so comparing addresses detects a cache hit.
type written struct {
	list []strategy.TopicPartitions
	text []byte
}

// roll prepares the document for the JSON of the next step. It starts a new
// buffer if the current buffer has less free space than the previous step used.
func (d *document) roll() {
	size := len(d.last) - d.began
	if len(d.last)+size > cap(d.last) {
		if len(d.last) > 0 {
			d.full = append(d.full, d.last)
		}
		d.last = make([]byte, 0, max(chunk, size+size/8))
	}
	d.began = len(d.last)
}

func (d *document) pieces() [][]byte { return append(d.full, d.last) }

// assignment produces the same JSON as [groupjson.AppendAssignment], but reuses
// the encoding of unchanged members.
func (d *document) assignment(members map[string][]strategy.TopicPartitions) {
	d.last = append(d.last, '{')
	for i, id := range slices.Sorted(maps.Keys(members)) {
		if i > 0 {
			d.last = append(d.last, ',')
		}
		list := members[id]
		if w := d.written[id]; len(list) > 0 && len(list) == len(w.list) && &list[0] == &w.list[0] {
			d.last = append(d.last, w.text...)
			continue
		}
		from := len(d.last)
		d.last = append(groupjson.AppendString(d.last, id), ':')
		d.last = groupjson.AppendPartitions(d.last, list)
		d.written[id] = written{list: list, text: d.last[from:]}
	}
	d.last = append(d.last, '}')
}
