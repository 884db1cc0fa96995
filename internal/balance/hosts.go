package balance

import "math/bits"

// NumberHosts returns [Problem.Host] for the given number of members. hostOf
// names a member's host, and reports whether that is known.
func NumberHosts(members int, hostOf func(member int) (name string, known bool)) []int32 {
	numberOf := map[string]int32{}
	hosts := make([]int32, members)
	for member := range hosts {
		name, known := hostOf(member)
		if !known {
			hosts[member] = None
			continue
		}

		number, seen := numberOf[name]
		if !seen {
			number = int32(len(numberOf))
			numberOf[name] = number
		}
		hosts[member] = number
	}
	return hosts
}

// HostLoads returns, for each member, the total load on its host. hosts must be
// a result of [NumberHosts].
func HostLoads[Load int32 | float64](hosts []int32, loads []Load) []Load {
	byHost := make([]Load, len(hosts))
	for member, host := range hosts {
		if host >= 0 {
			byHost[host] += loads[member]
		}
	}

	totals := make([]Load, len(hosts))
	for member, host := range hosts {
		totals[member] = loads[member]
		if host >= 0 {
			totals[member] = byHost[host]
		}
	}
	return totals
}

// HostSquares returns the sum of the hosts' squared loads. hosts must be a
// result of [NumberHosts].
func HostSquares[Load int32 | float64](hosts []int32, loads []Load) (sum float64) {
	// Each member adds its share of its host's square.
	for member, total := range HostLoads(hosts, loads) {
		sum += float64(float64(loads[member]) * float64(total))
	}
	return sum
}

// A hostSearch evens out the hosts' total loads while members stay within their
// bounds. It moves partitions along paths between members of one [block]. A
// host that receives a partition may pass on a different partition, from any
// block. The result is optimal when no path leads from a host to another host
// whose load is lower by two or more.
type hostSearch struct {
	*network
	hostOf  []int32   // host of each member
	members [][]int32 // members on each host
	sum     []int64   // load of each host
	blockAt []int32   // index of the subproblem that contains each topic class
	from    []int32   // predecessor of each node in the search; nodes are topic classes, then members, then hosts
	queue   []int32
}

// newHostSearch groups the network's members by host, and marks every node as
// unreached.
func newHostSearch(n *network) *hostSearch {
	mem := n.problem.memory
	search := &hostSearch{network: n, hostOf: make([]int32, n.memberN), blockAt: make([]int32, n.classN)}
	for host, group := range hostGroups(mem.numbers(n.problem.Members), n.problem.Host) {
		var load int64
		members := make([]int32, len(group))
		for i, caller := range group {
			member := n.number[caller]
			members[i] = member
			search.hostOf[member] = int32(host)
			load += int64(n.load[member])
		}
		search.members = append(search.members, members)
		search.sum = append(search.sum, load)
	}

	for i, sub := range n.blocks {
		for _, c := range sub.classes {
			search.blockAt[c] = int32(i)
		}
	}

	// A path can change blocks at a host, so it may visit the whole network.
	search.from = make([]int32, int(n.classN+n.memberN)+len(search.sum))
	fill(search.from, unreached)
	n.focus(mem.numbers(int(n.classN)), mem.numbers(int(n.memberN)))
	copy(n.unseenMembers, n.inMembers)
	copy(n.unseenClasses, n.inClasses)
	return search
}

// evenHosts minimizes the sum of the hosts' squared loads. It reports whether
// any load changed.
func (n *network) evenHosts() (changed bool) {
	search := newHostSearch(n)

	// Always relieve the most loaded host. A host is done once that fails.
	done := make([]bool, len(search.sum))
	for remaining := len(done); remaining > 0; {
		host := search.highest(done)
		if n.work.empty() {
			n.stopped = Balance
			return changed
		}

		if search.relieve(host) {
			changed = true
		} else {
			done[host] = true
			remaining--
		}
	}
	return changed
}

// These values in hostSearch.from mark nodes without a predecessor.
const (
	unreached = -1
	dead      = -2 // no host with a low enough load is reachable from this node
)

// highest returns the most loaded host for which done[host] is false.
func (h *hostSearch) highest(done []bool) int32 {
	best := -1
	h.work.spend(len(done))
	for host, sum := range h.sum {
		if !done[host] && (best < 0 || sum > h.sum[best]) {
			best = host
		}
	}
	return int32(best)
}

// relieve moves one partition from a host to a host whose load is lower by at
// least two. If there is no path, it marks all visited nodes as dead ends and
// returns false. They remain dead ends because hosts are tried by descending
// load, and later paths never touch them.
func (h *hostSearch) relieve(host int32) bool {
	firstHost := h.classN + h.memberN
	if h.from[firstHost+host] == dead {
		return false
	}

	// Search breadth first. The start is marked as its own predecessor.
	h.queue = append(h.queue[:0], firstHost+host)
	h.from[firstHost+host] = firstHost + host
	found := int32(unreached)
	for i := 0; i < len(h.queue) && found < 0; i++ {
		if h.work.empty() {
			return false
		}
		switch node := h.queue[i]; {
		case node < h.classN:
			h.visitSubscribers(node)
		case node < firstHost:
			found = h.fromMember(node-h.classN, h.sum[host]-2)
		default:
			// A host can shed load through any member above its lower bound.
			for _, m := range h.members[node-firstHost] {
				if h.load[m] > h.low[m] && has(h.unseenMembers, m) {
					h.reachMember(m, node)
				}
			}
		}
	}

	if found >= 0 {
		h.pass(firstHost + found)
		h.sum[found]++
		h.sum[host]--
	}

	// After a success, the next search may visit these nodes again.
	for _, node := range h.queue {
		switch {
		case found < 0:
			h.from[node] = dead
			continue
		case node < h.classN:
			h.unseenClasses[node>>6] |= bit(node)
		case node < firstHost:
			h.unseenMembers[(node-h.classN)>>6] |= bit(node - h.classN)
		}
		h.from[node] = unreached
	}
	return found >= 0
}

// reachMember marks a member as visited from the given node, and queues it.
func (h *hostSearch) reachMember(member, from int32) {
	h.unseenMembers[member>>6] &^= bit(member)
	h.from[h.classN+member] = from
	h.queue = append(h.queue, h.classN+member)
}

// fromMember visits the topic classes of a member's partitions, and also its
// host if the member can take another partition. It returns the host if this is
// the first visit and the host's load is at most wanted. Otherwise it returns
// [unreached].
func (h *hostSearch) fromMember(member int32, wanted int64) int32 {
	host := h.hostOf[member]
	hostNode := h.classN + h.memberN + host
	if h.load[member] < h.high[member] && h.from[hostNode] == unreached {
		h.from[hostNode] = h.classN + member
		h.queue = append(h.queue, hostNode)
		if h.sum[host] <= wanted {
			return host
		}
	}

	column := h.column[h.columnStart[member]:h.columnStart[member+1]]
	h.work.spend(2*len(column) + 4)
	for k := range column {
		word := &column[k]
		unseen := (word.returns | word.saves) & h.unseenClasses[word.place]
		h.unseenClasses[word.place] &^= unseen
		for ; unseen != 0; unseen &= unseen - 1 {
			class := word.place*64 + lowest(unseen)
			h.from[class] = h.classN + member
			h.queue = append(h.queue, class)
		}
	}
	return unreached
}

// visitSubscribers visits the subscribers of a topic class that are in the same
// subproblem as the class.
func (h *hostSearch) visitSubscribers(class int32) {
	row := h.row[h.rowStart[class]:h.rowStart[class+1]]
	h.work.spend(2*len(row) + 4)
	for k := range row {
		word := &row[k]
		unseen := word.row & h.unseenMembers[word.place]
		h.work.spend(4 * bits.OnesCount64(unseen))
		for ; unseen != 0; unseen &= unseen - 1 {
			if member := word.place*64 + lowest(unseen); h.blockOf[member] == h.blockAt[class] {
				h.reachMember(member, class)
			}
		}
	}
}

// pass moves one partition along the path that ends at the given node.
func (h *hostSearch) pass(node int32) {
	firstHost := h.classN + h.memberN
	for h.from[node] != node {
		previous := h.from[node]
		switch {
		case node >= firstHost: // from a member to its host
			h.load[previous-h.classN]++
		case previous >= firstHost: // from a host to one of its members
			h.load[node-h.classN]--
		case previous < h.classN: // from a class to the member that receives
			h.change(previous, node-h.classN, 1)
		default: // from the member that gives to a class
			h.change(node, previous-h.classN, -1)
		}
		node = previous
	}
}

// change adds units to what a member holds of a class, but not to its load.
func (h *hostSearch) change(class, member, units int32) {
	word := h.wordOf(class, member>>6)
	h.add(class, member, word, word.pair(member&63), units)
}
