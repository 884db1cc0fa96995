package consume

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A choice selects partitions of one topic.
type choice struct {
	topic      string
	partitions []int32        // nil selects all partitions
	has        map[int32]bool // the same partition numbers, as a set
}

// choices holds the values of --partition.
type choices []choice

// maxChosen limits how many partitions of a topic --partition may select, so
// that a mistyped range cannot exhaust memory.
const maxChosen = 100_000

// Set parses TOPIC, TOPIC:3 or TOPIC:0-3,7. A topic may be repeated.
func (c *choices) Set(text string) error {
	topic, list, some := strings.Cut(text, ":")
	if topic == "" || some && list == "" {
		return fmt.Errorf("%q is not TOPIC or TOPIC:PARTITIONS, such as orders:3 or orders:0-3,7", text)
	}
	at := slices.IndexFunc(*c, func(k choice) bool { return k.topic == topic })
	if at < 0 {
		*c = append(*c, choice{topic: topic, has: map[int32]bool{}})
		at = len(*c) - 1
	} else if whole := (*c)[at].partitions == nil; whole == some {
		return fmt.Errorf("topic %s is given both as a whole and with partition numbers", topic)
	}
	if !some {
		return nil
	}
	for part := range strings.SplitSeq(list, ",") {
		if err := (*c)[at].add(part); err != nil {
			return fmt.Errorf("%q: %w", text, err)
		}
	}
	return nil
}

// add adds a partition, or a range of them.
func (c *choice) add(part string) error {
	from, to, ranged := strings.Cut(part, "-")
	first, err := partition(from)
	last := first
	if err == nil && ranged {
		last, err = partition(to)
	}
	switch {
	case err != nil:
		return err
	case last < first:
		return fmt.Errorf("range %s ends before it begins", part)
	case last-first >= maxChosen-int64(len(c.partitions)):
		return fmt.Errorf("%s brings the total to more than %d partitions", part, maxChosen)
	}
	for n := first; n <= last; n++ {
		if c.has[int32(n)] {
			return fmt.Errorf("partition %d is listed twice", n)
		}
		c.has[int32(n)] = true
		c.partitions = append(c.partitions, int32(n))
	}
	return nil
}

// partition parses a partition number. It returns int64 so that loops cannot
// overflow.
func partition(text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%q is not a partition number", text)
	}
	return int64(n), nil
}
