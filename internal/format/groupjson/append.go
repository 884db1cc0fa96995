package groupjson

import (
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// AppendAnswer appends an assignor's result, without a newline. Members,
// reasons, topics and partitions are sorted.
func AppendAnswer(dst []byte, a *strategy.Assignment) []byte {
	dst = append(dst, `{"assignment":`...)
	dst = AppendAssignment(dst, a)
	dst = append(dst, `,"unassigned":`...)
	dst = AppendUnassigned(dst, a.Unassigned)
	dst = AppendIntended(dst, a.Unassigned)
	dst = AppendStopped(dst, a)
	return append(dst, '}')
}

// AppendIntended appends a comma and the field "intended", if the policy means to
// leave any of the partitions unread.
func AppendIntended(dst []byte, list []strategy.Unassigned) []byte {
	var intended []strategy.TopicPartition
	for _, u := range list {
		if u.Intended {
			intended = append(intended, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
		}
	}
	if len(intended) == 0 {
		return dst
	}
	slices.SortFunc(intended, strategy.TopicPartition.Compare)
	return AppendPartitions(append(dst, `,"intended":`...), strategy.ByTopic(intended))
}

// AppendStopped appends a comma and the field "stopped", if a.Stopped is set.
func AppendStopped(dst []byte, a *strategy.Assignment) []byte {
	if a.Stopped == "" {
		return dst
	}
	return AppendString(append(dst, `,"stopped":`...), a.Stopped)
}

// AppendError appends the result of a failed assignor, without a newline.
func AppendError(dst []byte, err error) []byte {
	dst = append(dst, `{"error":`...)
	dst = AppendString(dst, err.Error())
	return append(dst, '}')
}

// AppendAssignment appends an object that maps member ids to their partitions.
func AppendAssignment(dst []byte, a *strategy.Assignment) []byte {
	ids := slices.Sorted(maps.Keys(a.Members))
	size := 0
	for _, id := range ids {
		size += len(id) + 8
		for k := range a.Members[id] {
			size += len(a.Members[id][k].Topic) + 8 + 6*len(a.Members[id][k].Partitions)
		}
	}
	dst = append(slices.Grow(dst, size), '{')
	for i, id := range ids {
		dst = appendKey(dst, i, id)
		dst = AppendPartitions(dst, a.Members[id])
	}
	return append(dst, '}')
}

// AppendPartitions appends an object that maps topics to partition numbers. The
// list may be unsorted and may repeat a topic.
func AppendPartitions(dst []byte, list []strategy.TopicPartitions) []byte {
	list = partitionlist.Sorted(list)
	dst = append(dst, '{')
	for i := range list {
		dst = appendKey(dst, i, list[i].Topic)
		dst = appendNumbers(dst, list[i].Partitions)
	}
	return append(dst, '}')
}

// AppendUnassigned appends an object that maps reasons to unassigned
// partitions. The list may be unsorted.
func AppendUnassigned(dst []byte, list []strategy.Unassigned) []byte {
	byReason := map[strategy.Reason][]strategy.TopicPartition{}
	for _, u := range list {
		byReason[u.Reason] = append(byReason[u.Reason], strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
	}
	dst = append(dst, '{')
	for i, reason := range slices.Sorted(maps.Keys(byReason)) {
		slices.SortFunc(byReason[reason], strategy.TopicPartition.Compare)
		dst = appendKey(dst, i, string(reason))
		dst = AppendPartitions(dst, strategy.ByTopic(byReason[reason]))
	}
	return append(dst, '}')
}

// AppendString appends text as a JSON string. Invalid UTF-8 becomes U+FFFD.
func AppendString(dst []byte, text string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')

	// Bytes that need no escape are copied in runs.
	from := 0 // text[:from] is already appended
	for i := 0; i < len(text); {
		char := text[i]
		if char < utf8.RuneSelf {
			if char >= ' ' && char != '"' && char != '\\' && char != 0x7f {
				i++
				continue
			}

			dst = append(dst, text[from:i]...)
			switch char {
			case '"', '\\':
				dst = append(dst, '\\', char)
			case '\n':
				dst = append(dst, `\n`...)
			case '\t':
				dst = append(dst, `\t`...)
			case '\r':
				dst = append(dst, `\r`...)
			default:
				dst = append(dst, `\u00`...)
				dst = append(dst, hex[char>>4], hex[char&15])
			}
			i++
			from = i
			continue
		}

		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(dst, text[from:i]...)
			dst = append(dst, `\ufffd`...)
			from = i + size
		case needsEscape(r):
			// All such runes are below U+10000, so none needs a surrogate pair.
			dst = append(dst, text[from:i]...)
			dst = append(dst, `\u`...)
			dst = append(dst, hex[r>>12&15], hex[r>>8&15], hex[r>>4&15], hex[r&15])
			from = i + size
		}
		i += size
	}

	dst = append(dst, text[from:]...)
	return append(dst, '"')
}

// needsEscape reports whether r is valid in JSON but unsafe to write literally.
// That covers Unicode line separators, terminal and bidirectional controls, and
// characters that YAML forbids.
func needsEscape(r rune) bool {
	switch {
	case r >= 0x80 && r <= 0x9f, r == 0x2028, r == 0x2029:
		return true
	case r == 0x200e, r == 0x200f, r >= 0x202a && r <= 0x202e, r >= 0x2066 && r <= 0x2069:
		return true
	}
	return r == 0xfeff || r == 0xfffe || r == 0xffff
}

// appendKey appends the key of an object's i-th entry. It writes a comma first
// unless i is 0.
func appendKey(dst []byte, i int, key string) []byte {
	if i > 0 {
		dst = append(dst, ',')
	}
	dst = AppendString(dst, key)
	return append(dst, ':')
}

func appendNumbers(dst []byte, list []int32) []byte {
	dst = append(dst, '[')
	for i, n := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendNumber(dst, n)
	}
	return append(dst, ']')
}

// appendNumber is like strconv.AppendInt, but twice as fast for small numbers.
func appendNumber(dst []byte, n int32) []byte {
	switch {
	case uint32(n) < 10:
		return append(dst, byte('0'+n))
	case uint32(n) < 100:
		return append(dst, byte('0'+n/10), byte('0'+n%10))
	case uint32(n) < 1000:
		return append(dst, byte('0'+n/100), byte('0'+n/10%10), byte('0'+n%10))
	case uint32(n) < 10000:
		return append(dst, byte('0'+n/1000), byte('0'+n/100%10), byte('0'+n/10%10), byte('0'+n%10))
	}
	return strconv.AppendInt(dst, int64(n), 10)
}
