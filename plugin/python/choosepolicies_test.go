//go:build python

package python_test

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// functions has the Go versions of the functions in testdata/policies.py.
var functions = map[string]func(strategy.Choice) *strategy.Member{
	"capacity": func(c strategy.Choice) *strategy.Member {
		return least(c, func(m *strategy.Member) float64 { return float64(c.Count(m)+1) / float64(m.Capacity) })
	},
	"per-topic": func(c strategy.Choice) *strategy.Member {
		return least(c, func(m *strategy.Member) int { return 1000*c.CountInTopic(m) + c.Count(m) })
	},
	"modulo": func(c strategy.Choice) *strategy.Member { return c.Members[int(c.Partition)%len(c.Members)] },
	"rendezvous": func(c strategy.Choice) *strategy.Member {
		return least(c, func(m *strategy.Member) uint32 { return checksum(m, c.Topic, c.Partition) })
	},
	"in-rack": func(c strategy.Choice) *strategy.Member {
		isAway := func(m *strategy.Member) bool { return !slices.Contains(c.Racks, m.Rack) }
		near := slices.DeleteFunc(slices.Clone(c.Members), isAway)
		if len(near) > 0 {
			c.Members = near
		}
		return least(c, c.Count)
	},
	"at-most-four": func(c strategy.Choice) *strategy.Member {
		best := least(c, c.Count)
		if c.Count(best) < 4 {
			return best
		}
		return nil
	},
	"restless": func(c strategy.Choice) *strategy.Member {
		other := slices.IndexFunc(c.Members, func(m *strategy.Member) bool { return m != c.Owner })
		return c.Members[max(other, 0)]
	},
}

// least returns the member with the lowest load. The owner wins a tie.
func least[T cmp.Ordered](c strategy.Choice, load func(*strategy.Member) T) *strategy.Member {
	best := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return cmp.Compare(load(a), load(b)) })
	if slices.Contains(c.Members, c.Owner) && load(c.Owner) <= load(best) {
		return c.Owner
	}
	return best
}

func checksum(m *strategy.Member, topic string, partition int32) uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %s %d", m.ID, topic, partition))
}

// namedConstraints returns the constraints that the group's name lists.
func namedConstraints(t *strategy.Table) (c strategy.Constraints) {
	words := strings.Fields(t.Group.Name)
	if slices.Contains(words, "eligible") {
		c.Eligible = func(member, i int) bool {
			m := &t.Group.Members[member]
			return m.ID == "spare" || checksum(m, t.Name(i).Topic, t.Name(i).Partition)%3 > 0
		}
	}
	if slices.Contains(words, "together") {
		c.Together = func(i int) string {
			if t.Name(i).Partition >= 6 {
				return ""
			}
			return strconv.Itoa(int(t.Name(i).Partition / 2))
		}
	}
	if slices.Contains(words, "limit") {
		c.Limit = func(member int) int {
			limit, err := strconv.Atoi(t.Group.Members[member].Labels["limit"])
			if err != nil {
				return math.MaxInt
			}
			return limit
		}
	}
	return c
}
