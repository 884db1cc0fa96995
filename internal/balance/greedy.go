package balance

import (
	"container/heap"
	"math/big"
)

// A memberHeap orders the subscribers of one topic class by the cost of giving
// them one more partition. Ties go to the lower member number in the Problem.
type memberHeap struct {
	*network
	load []int32
	list []int32
}

// before reports whether member a ranks before member b. It compares their
// costs (2*load+1)/capacity exactly, by cross-multiplying.
func (h *memberHeap) before(a, b int32) bool {
	costA := (2*int64(h.load[a]) + 1) * int64(h.capacities[h.capacity[b]])
	costB := (2*int64(h.load[b]) + 1) * int64(h.capacities[h.capacity[a]])
	return costA < costB || costA == costB && h.caller[a] < h.caller[b]
}

func (h *memberHeap) Len() int           { return len(h.list) }
func (h *memberHeap) Less(i, j int) bool { return h.before(h.list[i], h.list[j]) }
func (h *memberHeap) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }
func (h *memberHeap) Push(any)           { panic("balance: the heap does not grow") }
func (h *memberHeap) Pop() any           { panic("balance: the heap does not shrink") }

// open fills the heap with the subscribers of a class. It includes draining
// members only if there are no others.
func (h *memberHeap) open(class int32) {
	h.list = h.list[:0]
	for pass := 0; pass < 2 && len(h.list) == 0; pass++ {
		for i := h.rowStart[class]; i < h.rowStart[class+1]; i++ {
			for rest := h.row[i].row; rest != 0; rest &= rest - 1 {
				member := h.row[i].place*64 + lowest(rest)
				if pass == 1 || !h.drains(member) {
					h.list = append(h.list, member)
				}
			}
		}
	}

	heap.Init(h)
}

// take gives one partition to the member at the top of the heap, and returns
// that member.
func (h *memberHeap) take() int32 {
	m := h.list[0]
	h.load[m]++
	heap.Fix(h, 0)
	return m
}

// finishGreedily completes the assignment after the budget ran out during
// balancing. It places the remaining partitions greedily. It also builds a
// greedy assignment from scratch, and keeps the better balanced of the two.
func (n *network) finishGreedily() {
	// Complete the flow that balancing left.
	cheapest := &memberHeap{network: n, load: n.load}
	classOf := make([]int32, len(n.problem.Partitions))
	fill(classOf, -1)
	for class := range n.classN {
		for _, t := range n.of(class) {
			classOf[t] = class
		}
		if n.left[class] > 0 {
			cheapest.open(class)
		}
		for ; n.left[class] > 0; n.left[class]-- {
			member := cheapest.take()
			word := n.wordOf(class, member>>6)
			n.add(class, member, word, word.pair(member&63), 1)
		}
	}

	// Build the second assignment outside the network, in topic order.
	cheapest.load = make([]int32, n.memberN)
	held := make([]int32, len(n.held))
	for topic, class := range classOf {
		if class < 0 {
			continue
		}
		cheapest.open(class)
		for range n.problem.Partitions[topic] {
			member := cheapest.take()
			pair := n.wordOf(class, member>>6).pair(member & 63)
			held[pair]++
		}
	}
	if !n.lessBalanced(n.load, cheapest.load) {
		return
	}

	// The second assignment is better balanced, so it replaces the flow.
	for class := range n.classN {
		n.setHeld(class, held)
	}
}

// lessBalanced reports whether loads a are worse than loads b. It compares the
// load on draining members first, and then balance, with exact arithmetic.
func (n *network) lessBalanced(a, b []int32) bool {
	// Each sum is a's value minus b's. Squares are summed per capacity, so that
	// few fractions are needed.
	var drained, drainedSquares int64
	squares := make([]int64, len(n.capacities))
	for m := range a {
		loadA, loadB := int64(a[m]), int64(b[m])
		if n.drains(int32(m)) {
			drained += loadA - loadB
			drainedSquares += loadA*loadA - loadB*loadB
		} else {
			squares[n.capacity[m]] += loadA*loadA - loadB*loadB
		}
	}
	if drained != 0 {
		return drained > 0
	}

	sum := new(big.Rat)
	for kind, difference := range squares {
		if difference != 0 {
			sum.Add(sum, big.NewRat(difference, int64(n.capacities[kind])))
		}
	}
	if sum.Sign() != 0 {
		return sum.Sign() > 0
	}

	// Balance among the draining members breaks the tie.
	return drainedSquares > 0
}
