package wire

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// ConstraintsResponse encodes a group's constraints.
func ConstraintsResponse(t *strategy.Table, c strategy.Constraints) *pluginproto.ConstraintsResponse {
	r := &pluginproto.ConstraintsResponse{}
	if c.Eligible != nil {
		addEligible(r, t, c.Eligible)
	}
	if c.Together != nil {
		numbers := map[string]int32{"": 0}
		for i := range t.Len() {
			unit := c.Together(i)
			if _, known := numbers[unit]; !known {
				numbers[unit] = int32(len(numbers))
			}
			r.Units = append(r.Units, numbers[unit])
		}
	}
	if c.Limit != nil {
		for m := range t.Group.Members {
			r.Limits = append(r.Limits, int32(min(max(0, c.Limit(m)), math.MaxInt32)))
		}
	}
	return r
}

// addEligible lists each distinct set of eligible members once.
func addEligible(r *pluginproto.ConstraintsResponse, t *strategy.Table, eligible func(member, partition int) bool) {
	indexes := map[string]int32{}
	var members []int32
	var key []byte
	for i := range t.Len() {
		topic, _ := t.Locate(i)
		members, key = members[:0], key[:0]
		for _, m := range t.Subscribers(topic) {
			if eligible(int(m), i) {
				members = append(members, m)
				key = binary.AppendUvarint(key, uint64(m))
			}
		}
		index, known := indexes[string(key)]
		if !known {
			index = int32(len(r.MemberSets))
			indexes[string(key)] = index
			r.MemberSets = append(r.MemberSets, &pluginproto.MemberSet{Members: slices.Clone(members)})
		}
		r.Eligible = append(r.Eligible, index)
	}
}

// Constraints decodes a group's constraints. The result refers to r, but not to
// the table.
func Constraints(t *strategy.Table, r *pluginproto.ConstraintsResponse) (c strategy.Constraints, err error) {
	err = checkConstraints(t, r)
	if err != nil {
		return c, err
	}
	if len(r.Eligible) > 0 {
		sets := make([][]int32, len(r.MemberSets))
		for i, set := range r.MemberSets {
			sets[i] = slices.Sorted(slices.Values(set.GetMembers()))
		}
		c.Eligible = func(member, partition int) bool {
			_, found := slices.BinarySearch(sets[r.Eligible[partition]], int32(member))
			return found
		}
	}
	if len(r.Units) > 0 {
		c.Together = func(partition int) string {
			if r.Units[partition] == 0 {
				return ""
			}
			return strconv.Itoa(int(r.Units[partition]))
		}
	}
	if len(r.Limits) > 0 {
		c.Limit = func(member int) int { return int(r.Limits[member]) }
	}
	return c, nil
}

func checkConstraints(t *strategy.Table, r *pluginproto.ConstraintsResponse) error {
	members := len(t.Group.Members)
	for _, set := range r.MemberSets {
		err := checkColumn("a member set", set.GetMembers(), len(set.GetMembers()), members-1)
		if err != nil {
			return err
		}
	}
	return cmp.Or(
		checkColumn("eligible", r.Eligible, t.Len(), len(r.MemberSets)-1),
		checkColumn("units", r.Units, t.Len(), math.MaxInt32),
		checkColumn("limits", r.Limits, members, math.MaxInt32),
	)
}

// checkColumn checks the length and the values of an optional column.
func checkColumn(name string, column []int32, length, highest int) error {
	if len(column) != 0 && len(column) != length {
		return fmt.Errorf("%s has %d entries, but needs %d or none", name, len(column), length)
	}
	for _, value := range column {
		if value < 0 || int(value) > highest {
			return fmt.Errorf("%s has the entry %d, which is not within 0..%d", name, value, highest)
		}
	}
	return nil
}
