package balance

import "math"

// A queue is the state of cancelCycles. Its ring buffer holds the nodes that
// wait to be scanned.
type queue struct {
	ring        []int32
	head, count int
	queued      []bool
	links       []link // node v has links[start[v]:start[v+1]]
	start       []int32
	lowest      int64   // lowest node potential, tracked to prevent overflow
	cycle       []int32 // scratch space for cancelCycle
}

// A link is an entry in a node's adjacency list: one direction of an arc, and
// the node that it leads to.
type link struct{ side, to int32 }

// cancelCycles sends units around negative cycles until none is left. It
// returns false if the budget runs out first.
//
// It runs Bellman-Ford with a queue. Each node's parent is the residual arc
// that last lowered its potential. These arcs form a forest, and any cycle that
// appears among them has a negative cost.
func (x *exchange) cancelCycles(work *meter) bool {
	x.begin()
	work.spend(12*len(x.arcs) + 2*x.nodes)

	for scans := 0; x.count > 0; {
		if work.empty() {
			return false
		}
		node := x.next()
		x.scan(node, work)

		// A sweep visits every node, so one per x.nodes scans adds only a
		// constant to each scan.
		scans++
		if scans == x.nodes {
			scans = 0
			x.sweep(work)
		}

		// Potentials only fall. Reset them before a saturated arc could appear
		// to lower one; see [infinite].
		if x.lowest < math.MinInt64/4 {
			x.restart()
		}
	}
	return true
}

// begin queues the nodes that have an outgoing arc with a negative reduced
// cost.
func (x *exchange) begin() {
	x.ring = x.memory.int32s(x.nodes)
	x.queued = x.memory.bools.take(x.nodes)
	x.parent = x.memory.int32s(x.nodes)
	x.up = x.memory.int32s(x.nodes)
	x.mark = x.memory.int32s(x.nodes)
	x.clearParents()

	for side, cost := range x.costs {
		if from, to := x.tails[side], x.tails[side^1]; x.potential[from]+cost < x.potential[to] {
			x.enqueue(from)
		}
	}
}

// clearParents resets the shortest-path forest, so that every node is a root.
func (x *exchange) clearParents() {
	fill(x.parent, -1)
	fill(x.up, -1)
}

// restart resets all node potentials and queues every node.
func (x *exchange) restart() {
	x.lowest = 0
	clear(x.potential)
	x.clearParents()
	for v := range int32(x.nodes) {
		x.enqueue(v)
	}
}

// enqueue adds a node to the queue unless it is already there. The ring thus
// needs only one slot per node.
func (x *exchange) enqueue(node int32) {
	if x.queued[node] {
		return
	}

	x.queued[node] = true
	tail := x.head + x.count
	if tail >= len(x.ring) {
		tail -= len(x.ring)
	}
	x.ring[tail] = node
	x.count++
}

// next removes and returns the node at the head of the queue.
func (x *exchange) next() int32 {
	node := x.ring[x.head]
	x.queued[node] = false
	x.count--
	x.head++
	if x.head == len(x.ring) {
		x.head = 0
	}
	return node
}

// link builds the adjacency lists.
func (x *exchange) link() {
	// Sum the degrees, so that start[v] is the end of node v's list.
	x.start = x.memory.int32s(x.nodes + 1)
	for _, v := range x.tails {
		x.start[v]++
	}
	sum := int32(0)
	for v := range x.start {
		sum += x.start[v]
		x.start[v] = sum
	}

	// Filling each list backwards moves start[v] to its beginning, and leaves
	// the arcs in ascending order.
	x.links = x.memory.links.take(int(sum))
	for side := len(x.tails) - 2; side >= 0; side -= 2 {
		from, to := x.tails[side], x.tails[side+1]
		x.start[from]--
		x.links[x.start[from]] = link{int32(side), to}
		x.start[to]--
		x.links[x.start[to]] = link{int32(side + 1), from}
	}
}

// scan relaxes the arcs that leave a node.
func (x *exchange) scan(node int32, work *meter) {
	links := x.links[x.start[node]:x.start[node+1]]
	work.spend(4*len(links) + 2)

	potential := x.potential
	costs := x.costs
	here := x.potential[node]
	for _, edge := range links {
		lower := here + costs[edge.side]
		if lower >= potential[edge.to] {
			continue
		}

		// An arc that lowers one of the node's ancestors closes a negative
		// cycle. Cancelling it queues this node again, so the scan can stop.
		closes := x.hasManyLinks(edge.to) && x.climb(node, edge.to, work) == edge.to
		x.parent[edge.to], x.up[edge.to] = edge.side, node
		if closes {
			x.cancelCycle(edge.to, work)
			return
		}

		potential[edge.to] = lower
		x.lowest = min(x.lowest, lower)
		x.enqueue(edge.to)
	}
}

// hasManyLinks reports whether node v has a high degree. The scan method checks
// for cycles only at high-degree nodes, because nearly every cycle includes
// such a node. The threshold trades the time for checks against the delay until
// the sweep method finds a cycle.
func (x *exchange) hasManyLinks(v int32) bool { return x.start[v+1]-x.start[v] > 8 }

// maxWalk limits how many parents a cycle check follows. Most cycles are much
// shorter, and the sweep method finds the longer cycles.
const maxWalk = 12

// climb follows at most maxWalk parents from a node, and returns where it
// stopped. It stops early at the target, and returns -1 after passing a root.
func (x *exchange) climb(node, target int32, work *meter) int32 {
	steps := 0
	for node != target && node >= 0 && steps < maxWalk {
		node = x.up[node]
		steps++
	}
	work.spend(steps)
	return node
}

// sweep cancels the cycles of parent arcs that the scan method missed.
func (x *exchange) sweep(work *meter) {
	clear(x.mark)
	work.spend(x.nodes)

	// Each walk towards the root leaves a mark of its own. A walk that meets
	// its own mark has found a cycle.
	for start := range int32(x.nodes) {
		node := start
		for node >= 0 && x.mark[node] == 0 {
			x.mark[node] = start + 1
			node = x.up[node]
		}
		if node >= 0 && x.mark[node] == start+1 {
			x.cancelCycle(node, work)
		}
	}
}

// cancelCycle sends flow around the cycle through start. It then reattaches the
// cycle's nodes to the shortest-path forest, because the next cycle usually
// reuses some of them.
func (x *exchange) cancelCycle(start int32, work *meter) {
	x.send(start, work)

	// The costs of the cycle's arcs have changed, so detach its nodes and scan
	// them again.
	cycle := x.cycle[:0]
	for node := start; x.parent[node] >= 0; { // walk once around the cycle
		before := x.up[node]
		x.parent[node], x.up[node] = -1, -1
		x.enqueue(node)
		cycle = append(cycle, node)
		node = before
	}
	x.cycle = cycle

	for _, u := range cycle {
		x.attach(u, work)
	}
}

// attach looks for an arc into a node that has zero reduced cost and closes no
// cycle. It makes that arc the node's parent.
func (x *exchange) attach(node int32, work *meter) {
	links := x.links[x.start[node]:x.start[node+1]]
	work.spend(2 * len(links))

	// The arcs into a node are the reverses of the arcs that leave it.
	here := x.potential[node]
	for _, edge := range links {
		back := edge.side ^ 1
		if x.potential[edge.to]+x.costs[back] == here && x.climb(edge.to, node, work) < 0 {
			x.parent[node], x.up[node] = back, edge.to
			return
		}
	}
}
