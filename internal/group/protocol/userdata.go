package protocol

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/assignkit/assignkit/strategy"
)

// Limits of [UserData].
const (
	MaxUserData   = 64 << 10 // total size in bytes
	MaxLabels     = 64
	MaxLabelKey   = 255 // in bytes; a key cannot be empty
	MaxLabelValue = 512 // bytes
)

// UserData is this project's envelope for the user data of subscriptions and
// assignments. [StickyName] and raw assignors do not use it.
//
// The layout is fixed, as programs of other versions read it. Integers are
// big-endian.
//
//	offset  bytes  content
//	0       4      ff ff ff ff: int32 -1, where Java's cooperative-sticky reads a generation: none
//	4       4      61 6b 69 74: "akit"
//	8       1      version: 1
//	9       4      int32 F, at least 0
//	13      F      the framework's part: items, by ascending tag, none twice
//	13+F    4      int32 A, at least 0, or -1 where the assignor sends nothing
//	17+F    A      the assignor's own part, opaque
//
//	item:  uint8 tag | int32 length | so many bytes of value
//
//	tag  name       value
//	1    labels     for each label, by ascending key: int16 length | key | int16 length | value
//	2    capacity   int32, from 1 to 2^20-1; without it 1
//	3    draining   nothing
//	4    follow-up  int32 after | int32 grace, both in milliseconds, at least 0
//	5    coming     int32 count | { int16 length | topic | int32 count | int32 partitions }
//	6    releasing  the same
//	7    previous   int32 generation | as coming
//	8    expecting  as coming
//	9    follows    nothing
//	10   started    int64 milliseconds since 1970, more than 0
//	11   heard      int64, a checksum, see [Checksum]
//	12   nudge      address: uint8 4 or 16 | so many bytes | uint16 port
//	13   peers      8 bytes of a key | addresses
//	14   first added  as coming, with one partition for each topic
//	15   preparation  uint8 1 if enabled, else 0 | running, as coming | done, as coming
//	16   postponed  uint8 1 if outgoing, else 0 | incoming, as coming
//	17   conversion  uint8, see [Conversion]
//	18   rack       int16 length | rack
//	19   rollout    int16 length | revision | int32 patience in ms | int32 age in s | int32 size; none negative
//	                | uint8 1 if proven | uint8 health, see [Health] | uint8 1 if passed
//	20   succession  uint8 role, see [Role] | int16 length | partner | int32 size
//	                | uint8 1 if unproven | uint8 1 if on trial
//	21   reassign   nothing
//	22   watched    int64, a digest that is not 0
//	23   starts     reserved: older leaders send it, and members ignore it
//	24   baselines  int64 selector | int32 count | first added partitions, as zigzag varints of at least -1
//	25   policy     int16 length | version
//	26   released   reserved: older members send it, and leaders ignore it
//	27   siblings   for each: int16 length | member id | as previous
//
// In tags 19 and 20, the uint8 fields after the size are left out if only zeros
// remain.
//
// Decoders ignore unknown tags, extra bytes after a value, and bytes after the
// assignor's part. Fields can therefore be added in all three places without a
// new version. The values for labels, peers and siblings cannot be extended,
// because decoders read them to the end.
type UserData struct {
	// Members send the following fields in subscriptions.
	Labels    map[string]string          // the member's labels, which the assignor reads
	Capacity  int32                      // the member's relative share; 0 means 1, and is not encoded
	Draining  bool                       // the member wants its partitions moved away
	Releasing []strategy.TopicPartitions // partitions that the member still owns, but is revoking
	Previous  *Previous                  // an eager member's last assignment, or nil
	Expecting []strategy.TopicPartitions // incoming partitions that the member is prefetching
	Follows   bool                       // the member rejoins at the time announced in a FollowUp
	Started   time.Time                  // the member's start time by its own clock, in whole ms; optional

	// Siblings overrides Previous, which serves older leaders.
	Siblings []Sibling

	Nudge netip.AddrPort // address for rebalance notifications; optional

	// Rack is the member's rack, for clients that cannot choose the rack in
	// their subscription. It overrides that one.
	Rack string

	// Policy is the version of the member's rules file or plugin, or "". It is
	// only for tools to show, so no checksum covers it.
	Policy string

	Preparation Preparation
	Rollout     Rollout
	Baselines   *Baselines // nil if the member starts every partition at its first offset

	// Reassign means that the application asked for this rebalance. The leader
	// then measures the application's signals anew, and takes the assignor's
	// result even while earlier moves are under way.
	Reassign bool

	// Conversion says whether the member allows conversion to the consumer
	// protocol. The leader echoes it to static members and to members that
	// refuse conversion.
	Conversion Conversion

	// The leader sends the following fields in assignments.
	FollowUp *FollowUp                  // the announced second rebalance, or nil
	Coming   []strategy.TopicPartitions // partitions that the member will get in the second rebalance
	Checksum uint64                     // [Checksum] of the metadata that the leader saw; optional
	Peers    *Peers                     // the members to notify of a rebalance, or nil
	// FirstAdded holds one partition number per topic. Partitions from that
	// number on were added after the group began to read the topic. The
	// partition need not exist yet.
	FirstAdded []strategy.TopicPartitions
	Postponed  *Postponed // nil if no move is postponed
	Succession Succession
	// Watched identifies the topics that the leader watches for changes, and
	// their metadata. It is 0 if each member watches for itself.
	Watched uint64

	// Assignor is the assignor's own user data, or nil.
	Assignor []byte
}

// Previous is an eager member's last assignment. The member revokes everything
// before it joins, so a sticky assignor needs this to keep partitions in place.
// Without partitions, it reports a generation that the subscription lacks.
type Previous struct {
	Generation int32 // the generation of the assignment
	Partitions []strategy.TopicPartitions
}

// FollowUp announces the second rebalance of a cooperative move, which assigns
// the revoked partitions. Durations are truncated to milliseconds.
type FollowUp struct {
	After time.Duration // time from receiving the assignment until rejoining
	Grace time.Duration // extra time for members with partitions to revoke
}

const (
	userDataHead    = "\xff\xff\xff\xffakit"
	userDataVersion = 1
)

const (
	tagLabels     = 1
	tagCapacity   = 2
	tagDraining   = 3
	tagFollowUp   = 4
	tagComing     = 5
	tagReleasing  = 6
	tagPrevious   = 7
	tagExpecting  = 8
	tagFollows    = 9
	tagStarted    = 10
	tagHeard      = 11
	tagNudge      = 12
	tagPeers      = 13
	tagFirstAdded = 14

	tagPreparation = 15
	tagPostponed   = 16
	tagConversion  = 17
	tagRack        = 18
	tagRollout     = 19
	tagSuccession  = 20
	tagReassign    = 21
	tagWatched     = 22
	tagBaselines   = 24
	tagPolicy      = 25
	tagSiblings    = 27
)

// AppendBinary appends u's deterministic encoding to b. On failure it returns b
// unchanged. The error wraps [ErrLimit], or [ErrText] for a label that is not
// UTF-8.
func (u *UserData) AppendBinary(b []byte) ([]byte, error) {
	sizes, err := u.measure()
	if err != nil {
		return b, fmt.Errorf("user data: %w", err)
	}
	return u.append(grow(b, sizes.all()), sizes), nil
}

// userDataSizes holds the encoded sizes that [UserData.measure] computes before
// encoding.
type userDataSizes struct {
	keys                                               []string // label keys, sorted
	labels                                             int
	coming, releasing, previous, expecting, firstAdded listSize
	preparation                                        []byte // the encoded Preparation and Postponed fields
	succession                                         []byte // the encoded Rollout and Succession fields
	topics                                             []byte // the encoded Watched and Baselines fields
	siblings                                           []byte // the encoded Siblings field
	framework, assignor                                int
}

func (s userDataSizes) all() int { return len(userDataHead) + 1 + 4 + s.framework + 4 + s.assignor }

// listSize is a partition list's encoded size and its number of non-empty
// topics.
type listSize struct{ bytes, topics int }

const itemHead = 1 + 4

// measure validates u and computes its encoded sizes.
func (u *UserData) measure() (sizes userDataSizes, err error) {
	sizes.keys, err = u.labelKeys()
	if err != nil {
		return sizes, err
	}
	if u.Capacity < 0 || u.Capacity > strategy.MaxCapacity {
		return sizes, fmt.Errorf("capacity %d is not within 0..%d: %w", u.Capacity, strategy.MaxCapacity, ErrLimit)
	}

	// Each size must match what append writes, because the total precedes the
	// items.
	if len(u.Labels) > 0 {
		for _, key := range sizes.keys {
			sizes.labels += 2 + len(key) + 2 + len(u.Labels[key])
		}
		sizes.framework += itemHead + sizes.labels
	}
	if u.Capacity != 0 {
		sizes.framework += itemHead + 4
	}
	if u.Draining {
		sizes.framework += itemHead
	}

	if u.FollowUp != nil {
		if err := u.FollowUp.check(); err != nil {
			return sizes, err
		}
		sizes.framework += itemHead + 8
	}
	if u.Follows {
		sizes.framework += itemHead
	}
	if u.Reassign {
		sizes.framework += itemHead
	}

	if !u.Started.IsZero() {
		if u.Started.UnixMilli() < 1 {
			return sizes, fmt.Errorf("started at %v: %w", u.Started, ErrLimit)
		}
		sizes.framework += itemHead + 8
	}
	if u.Checksum != 0 {
		sizes.framework += itemHead + 8
	}
	if u.Conversion != 0 {
		sizes.framework += itemHead + 1
	}

	if u.Rack != "" {
		if checkLabel("rack", u.Rack) != nil {
			return sizes, fmt.Errorf("rack %q is not UTF-8 of at most %d bytes: %w",
				u.Rack, MaxLabelValue, ErrLimit)
		}
		sizes.framework += itemHead + 2 + len(u.Rack)
	}
	if u.Policy != "" {
		if checkLabel("policy", u.Policy) != nil {
			return sizes, fmt.Errorf("policy %q is not UTF-8 of at most %d bytes: %w",
				u.Policy, MaxLabelValue, ErrLimit)
		}
		sizes.framework += itemHead + 2 + len(u.Policy)
	}

	if size := addrSize(u.Nudge); size > 0 {
		sizes.framework += itemHead + size
	}
	if u.Peers != nil {
		if n := len(u.Peers.Addrs); n > MaxPeers {
			return sizes, fmt.Errorf("%d peers; the maximum is %d: %w", n, MaxPeers, ErrLimit)
		}
		sizes.framework += itemHead + u.Peers.size()
	}

	if err := u.measureLists(&sizes); err != nil {
		return sizes, err
	}

	// These items are measured by encoding them, and append copies the bytes.
	sizes.preparation, err = u.encodePreparation()
	if err != nil {
		return sizes, err
	}
	sizes.succession, err = u.encodeSuccession()
	if err != nil {
		return sizes, err
	}
	sizes.siblings, err = u.encodeSiblings()
	if err != nil {
		return sizes, err
	}
	sizes.topics = u.encodeTopics()
	sizes.framework += len(sizes.preparation) + len(sizes.succession) + len(sizes.siblings) + len(sizes.topics)

	sizes.assignor = len(u.Assignor)
	if all := sizes.all(); all > MaxUserData {
		return sizes, fmt.Errorf("%d bytes; the maximum is %d: %w", all, MaxUserData, ErrLimit)
	}
	return sizes, nil
}

// measureLists adds the sizes of lists of partitions.
func (u *UserData) measureLists(s *userDataSizes) (err error) {
	for _, l := range []struct {
		list []strategy.TopicPartitions
		size *listSize
	}{{u.Coming, &s.coming}, {u.Releasing, &s.releasing}, {u.Expecting, &s.expecting}, {u.FirstAdded, &s.firstAdded}} {
		if len(l.list) > 0 {
			l.size.bytes, l.size.topics, err = sizePartitions(l.list)
			if err != nil {
				return err
			}
			s.framework += itemHead + l.size.bytes
		}
	}

	if u.Previous != nil {
		s.previous.bytes, s.previous.topics, err = sizePartitions(u.Previous.Partitions)
		if err != nil {
			return err
		}
		s.previous.bytes += 4
		s.framework += itemHead + s.previous.bytes
	}
	return nil
}

// labelKeys returns the labels' keys in order, or an error for the first
// invalid label.
func (u *UserData) labelKeys() ([]string, error) {
	if len(u.Labels) > MaxLabels {
		return nil, fmt.Errorf("%d labels; the maximum is %d: %w", len(u.Labels), MaxLabels, ErrLimit)
	}

	keys := slices.AppendSeq(make([]string, 0, len(u.Labels)), maps.Keys(u.Labels))
	slices.Sort(keys)
	for _, key := range keys {
		if err := checkLabel(key, u.Labels[key]); err != nil {
			return nil, fmt.Errorf("label %q: %w", key, err)
		}
	}
	return keys, nil
}

func checkLabel(key, value string) error {
	switch {
	case key == "" || len(key) > MaxLabelKey || len(value) > MaxLabelValue:
		return ErrLimit
	case !utf8.ValidString(key) || !utf8.ValidString(value):
		return ErrText
	}
	return nil
}

func (f *FollowUp) check() error {
	for _, d := range []time.Duration{f.After, f.Grace} {
		if d < 0 || d.Milliseconds() > math.MaxInt32 {
			return fmt.Errorf("follow-up in %v: %w", d, ErrLimit)
		}
	}
	return nil
}

// append encodes u, given the sizes from [UserData.measure].
func (u *UserData) append(dst []byte, sizes userDataSizes) []byte {
	item := func(tag byte, size int) {
		dst = append(dst, tag)
		dst = binary.BigEndian.AppendUint32(dst, uint32(size))
	}
	list := func(tag byte, list []strategy.TopicPartitions, size listSize) {
		if len(list) > 0 {
			item(tag, size.bytes)
			dst = appendPartitions(dst, list, size.topics)
		}
	}

	dst = append(dst, userDataHead...)
	dst = append(dst, userDataVersion)
	dst = binary.BigEndian.AppendUint32(dst, uint32(sizes.framework))

	// Decoders reject items that are not in ascending order of their tags.
	if len(sizes.keys) > 0 {
		item(tagLabels, sizes.labels)
		for _, key := range sizes.keys {
			dst = appendText(dst, key)
			dst = appendText(dst, u.Labels[key])
		}
	}
	if u.Capacity != 0 {
		item(tagCapacity, 4)
		dst = binary.BigEndian.AppendUint32(dst, uint32(u.Capacity))
	}
	if u.Draining {
		item(tagDraining, 0)
	}

	if u.FollowUp != nil {
		item(tagFollowUp, 8)
		dst = binary.BigEndian.AppendUint32(dst, uint32(u.FollowUp.After.Milliseconds()))
		dst = binary.BigEndian.AppendUint32(dst, uint32(u.FollowUp.Grace.Milliseconds()))
	}
	list(tagComing, u.Coming, sizes.coming)
	list(tagReleasing, u.Releasing, sizes.releasing)
	if u.Previous != nil {
		item(tagPrevious, sizes.previous.bytes)
		dst = binary.BigEndian.AppendUint32(dst, uint32(u.Previous.Generation))
		dst = appendPartitions(dst, u.Previous.Partitions, sizes.previous.topics)
	}
	list(tagExpecting, u.Expecting, sizes.expecting)
	if u.Follows {
		item(tagFollows, 0)
	}

	if !u.Started.IsZero() {
		item(tagStarted, 8)
		dst = binary.BigEndian.AppendUint64(dst, uint64(u.Started.UnixMilli()))
	}
	if u.Checksum != 0 {
		item(tagHeard, 8)
		dst = binary.BigEndian.AppendUint64(dst, u.Checksum)
	}
	if size := addrSize(u.Nudge); size > 0 {
		item(tagNudge, size)
		dst = appendAddr(dst, u.Nudge)
	}
	if u.Peers != nil {
		item(tagPeers, u.Peers.size())
		dst = u.Peers.append(dst)
	}

	list(tagFirstAdded, u.FirstAdded, sizes.firstAdded)
	dst = append(dst, sizes.preparation...)
	if u.Conversion != 0 {
		item(tagConversion, 1)
		dst = append(dst, byte(u.Conversion))
	}
	if u.Rack != "" {
		item(tagRack, 2+len(u.Rack))
		dst = appendText(dst, u.Rack)
	}

	dst = append(dst, sizes.succession...)
	if u.Reassign {
		item(tagReassign, 0)
	}
	dst = append(dst, sizes.topics...)
	if u.Policy != "" {
		item(tagPolicy, 2+len(u.Policy))
		dst = appendText(dst, u.Policy)
	}
	dst = append(dst, sizes.siblings...)

	return appendBytes(dst, u.Assignor)
}
