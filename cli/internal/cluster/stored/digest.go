package stored

import (
	"errors"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// MaxKeys limits the offsets and group names in a [Digest], to bound its
// memory.
const MaxKeys = 1 << 20

// A Digest holds the newest record of each key for some groups, as a
// coordinator would after loading the partition.
type Digest struct {
	groups     map[string]*Group
	partitions int32
	partition  int32
	keys, most int

	misplaced map[string]bool

	// These counts cover all groups in the partition.
	Unknown   map[string]int // counts of records with an unknown schema version, keyed by a description
	Malformed int            // records of known versions that cannot be decoded
	// Misplaced counts the records whose group now hashes to another partition,
	// because the topic's partition count changed.
	Misplaced int
	Dropped   int // offsets that were discarded because MaxKeys was reached
}

// A Group holds one group's stored records.
type Group struct {
	Name    string
	Records map[grouplog.Kind]int // the number of records of each kind, including superseded records
	Commits map[strategy.TopicPartition]*Held
	State   *Held // a classic group's metadata record, or nil
}

// Held is the newest record of a key.
type Held struct {
	Entry
	Writes int // records read for this key, including this one
}

// NewDigest returns an empty Digest for the given groups in one partition of
// __consumer_offsets. The last argument is that topic's partition count.
func NewDigest(groups []string, partition, partitions int32) *Digest {
	d := &Digest{
		groups: map[string]*Group{}, partition: partition, partitions: partitions, most: MaxKeys,
		misplaced: map[string]bool{}, Unknown: map[string]int{},
	}
	for _, name := range groups {
		d.groups[name] = &Group{
			Name: name, Records: map[grouplog.Kind]int{}, Commits: map[strategy.TopicPartition]*Held{},
		}
	}
	return d
}

// Add adds a record to the digest. Records must be added in log order.
func (d *Digest) Add(entry *Entry) {
	record := &entry.Record
	switch {
	case errors.Is(entry.Err, grouplog.ErrUnknown):
		d.Unknown[entry.Err.Error()]++
	case entry.Err != nil:
		d.Malformed++
	}

	// An undecodable record still counts for its group if its key was readable.
	if record.Group == "" && entry.Err != nil {
		return
	}
	if grouplog.Partition(record.Group, d.partitions) != d.partition {
		d.Misplaced++
		if len(d.misplaced) < d.most {
			d.misplaced[record.Group] = true
		}
	}

	// Records are kept only for the groups that were passed to NewDigest.
	group := d.groups[record.Group]
	if group == nil {
		return
	}
	group.Records[record.Kind]++
	switch {
	case entry.Err != nil:
	case record.Kind == grouplog.Commit || record.Kind == grouplog.LegacyCommit:
		d.commit(group, entry)
	case record.Kind == grouplog.Group:
		group.State = newer(group.State, entry)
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

// Group returns the stored records of a group that was passed to NewDigest.
func (d *Digest) Group(name string) *Group { return d.groups[name] }

// MisplacedNames lists the groups whose names hash to another partition,
// sorted.
func (d *Digest) MisplacedNames() []string { return slices.Sorted(maps.Keys(d.misplaced)) }

// Offsets returns the newest commit or tombstone of each partition, in order.
func (g *Group) Offsets() []*Held {
	return slices.SortedFunc(maps.Values(g.Commits), func(a, b *Held) int { return a.Record.At.Compare(b.Record.At) })
}

// Empty reports whether the group has no records. Such a group never existed,
// or was deleted and its records were compacted away.
func (g *Group) Empty() bool { return len(g.Records) == 0 }
