package stored

import (
	"errors"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// MaxKeys bounds how many offsets a [Digest] keeps, and how many names of groups, so that a partition of any size fits into memory.
const MaxKeys = 1 << 20

// A Digest is what is in force of some groups: the newest record of each key, as the coordinator would have it after reading the partition.
type Digest struct {
	groups     map[string]*Group
	partitions int32
	partition  int32
	keys, most int

	names     map[string]bool
	misplaced map[string]bool

	// Of all groups:
	Unknown   map[string]int // records in versions that are not known, by what is not known of them
	Malformed int            // records that cannot be decoded otherwise
	Misplaced int            // records of groups that belong into another partition: their number was changed
	Dropped   int            // offsets of the groups asked for that there was no room for
}

// A Group is what is stored of one group.
type Group struct {
	Name    string
	Records map[grouplog.Kind]int // that were read, by their kinds, those that later ones take the place of included
	Commits map[strategy.TopicPartition]*Held
	State   *Held // of a classic group; nil if there is none
}

// Held is the newest record of a key.
type Held struct {
	Entry
	Writes int // how many records of the key were read, this one included; those that were compacted away are not counted
}

// NewDigest returns an empty one, for these groups, of one of so many partitions.
func NewDigest(groups []string, partition, partitions int32) *Digest {
	d := &Digest{
		groups: map[string]*Group{}, partition: partition, partitions: partitions, most: MaxKeys,
		names: map[string]bool{}, misplaced: map[string]bool{}, Unknown: map[string]int{},
	}
	for _, name := range groups {
		d.groups[name] = &Group{Name: name, Records: map[grouplog.Kind]int{}, Commits: map[strategy.TopicPartition]*Held{}}
	}
	return d
}

// Add takes in a record. Records come in the order of the log.
func (d *Digest) Add(e *Entry) {
	r := &e.Record
	switch {
	case errors.Is(e.Err, grouplog.ErrUnknown):
		d.Unknown[e.Err.Error()]++
	case e.Err != nil:
		d.Malformed++
	}
	if r.Group == "" && e.Err != nil {
		return
	}
	if len(d.names) < d.most {
		d.names[r.Group] = true
	}
	if grouplog.Partition(r.Group, d.partitions) != d.partition {
		d.Misplaced++
		if len(d.misplaced) < d.most {
			d.misplaced[r.Group] = true
		}
	}
	g := d.groups[r.Group]
	if g == nil {
		return
	}
	g.Records[r.Kind]++
	switch {
	case e.Err != nil:
	case r.Kind == grouplog.Commit || r.Kind == grouplog.LegacyCommit:
		d.commit(g, e)
	case r.Kind == grouplog.Group:
		g.State = newer(g.State, e)
	}
}

func (d *Digest) commit(g *Group, e *Entry) {
	old := g.Commits[e.Record.At]
	if old == nil {
		if d.keys == d.most {
			d.Dropped++
			return
		}
		d.keys++
	}
	g.Commits[e.Record.At] = newer(old, e)
}

func newer(old *Held, e *Entry) *Held {
	h := &Held{Entry: *e, Writes: 1}
	if old != nil {
		h.Writes += old.Writes
	}
	return h
}

// Group returns what is stored of a group that was asked for.
func (d *Digest) Group(name string) *Group { return d.groups[name] }

// Names lists the groups that have records, sorted.
func (d *Digest) Names() []string { return slices.Sorted(maps.Keys(d.names)) }

// MisplacedNames lists the groups that belong into another partition, sorted.
func (d *Digest) MisplacedNames() []string { return slices.Sorted(maps.Keys(d.misplaced)) }

// Offsets returns the newest record of each partition that the group has committed, in the order of partitions, those that delete an offset
// included.
func (g *Group) Offsets() []*Held {
	list := slices.Collect(maps.Values(g.Commits))
	slices.SortFunc(list, func(a, b *Held) int { return a.Record.At.Compare(b.Record.At) })
	return list
}

// Empty says that nothing is stored of the group: it never existed, or what was there has been deleted and compacted away.
func (g *Group) Empty() bool { return len(g.Records) == 0 }
