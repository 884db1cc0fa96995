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
	lowest      int64 // lowest node potential, tracked to prevent overflow
	cycle       []int32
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
		x.scan(x.next(), work)
		scans++
		if scans == x.nodes {
			scans = 0
			x.sweep(work)
		}
		if x.lowest < math.MinInt64/4 {
			x.restart()
		}
	}
	return true
}

// begin queues the nodes that have an outgoing arc with a negative reduced
// cost.
func (x *exchange) begin() {
	x.ring, x.queued = x.memory.int32s(x.nodes), x.memory.bools.take(x.nodes)
	x.parent = x.memory.int32s(x.nodes)
	x.up = x.memory.int32s(x.nodes)
	x.mark = x.memory.int32s(x.nodes)
	x.clearParents()
	for side, cost := range x.costs {
		if from, to := x.tails[side], x.tails[side^1]; x.label[from]+cost < x.label[to] {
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
	clear(x.label)
	x.clearParents()
	for v := range int32(x.nodes) {
		x.enqueue(v)
	}
}

func (x *exchange) enqueue(v int32) {
	if x.queued[v] {
		return
	}
	x.queued[v] = true
	at := x.head + x.count
	if at >= len(x.ring) {
		at -= len(x.ring)
	}
	x.ring[at] = v
	x.count++
}

func (x *exchange) next() int32 {
	v := x.ring[x.head]
	x.queued[v] = false
	x.count--
	x.head++
	if x.head == len(x.ring) {
		x.head = 0
	}
	return v
}

// link builds the adjacency lists.
func (x *exchange) link() {
	x.start = x.memory.int32s(x.nodes + 1)
	for _, v := range x.tails {
		x.start[v]++
	}
	sum := int32(0)
	for v := range x.start {
		sum += x.start[v]
		x.start[v] = sum
	}
	x.links = x.memory.links.take(int(sum))
	for side := len(x.tails) - 2; side >= 0; side -= 2 {
		from, to := x.tails[side], x.tails[side+1]
		x.start[from]--
		x.links[x.start[from]] = link{int32(side), to}
		x.start[to]--
		x.links[x.start[to]] = link{int32(side + 1), from}
	}
}

// scan relaxes the arcs that leave node u.
func (x *exchange) scan(u int32, work *meter) {
	links := x.links[x.start[u]:x.start[u+1]]
	work.spend(4*len(links) + 2)
	label := x.label
	costs := x.costs
	at := x.label[u]
	for _, l := range links {
		lower := at + costs[l.side]
		if lower >= label[l.to] {
			continue
		}
		closes := x.hasManyLinks(l.to) && x.hasAncestor(u, l.to, work)
		x.parent[l.to], x.up[l.to] = l.side, u
		if closes {
			x.cancelCycle(l.to, work)
			return
		}
		label[l.to], x.lowest = lower, min(x.lowest, lower)
		x.enqueue(l.to)
	}
}

// hasManyLinks reports whether node v has a high degree. The scan method checks
// for cycles only at high-degree nodes, because nearly every cycle includes
// such a node.
func (x *exchange) hasManyLinks(v int32) bool { return x.start[v+1]-x.start[v] > 8 }

// nearRoot reports whether v reaches a root within maxWalk steps without
// passing u.
func (x *exchange) nearRoot(v, u int32, work *meter) bool {
	steps := 0
	for v != u && v >= 0 && steps < maxWalk {
		v = x.up[v]
		steps++
	}
	work.spend(steps)
	return v < 0
}

// maxWalk limits how many parents a cycle check follows. Most cycles are much
// shorter, and the sweep method finds the longer cycles.
const maxWalk = 12

// hasAncestor reports whether v is u, or at most maxWalk steps above u.
func (x *exchange) hasAncestor(u, v int32, work *meter) bool {
	steps := 0
	for u != v && u >= 0 && steps < maxWalk {
		u = x.up[u]
		steps++
	}
	work.spend(steps)
	return u == v
}

// sweep cancels the cycles of parent arcs that the scan method missed.
func (x *exchange) sweep(work *meter) {
	clear(x.mark)
	work.spend(x.nodes)
	for v := range int32(x.nodes) {
		u := v
		for u >= 0 && x.mark[u] == 0 {
			x.mark[u] = v + 1
			u = x.up[u]
		}
		if u >= 0 && x.mark[u] == v+1 {
			x.cancelCycle(u, work)
		}
	}
}

// cancelCycle sends flow around the cycle through v. It then reattaches the
// cycle's nodes to the shortest-path forest, because the next cycle usually
// reuses some of them.
func (x *exchange) cancelCycle(v int32, work *meter) {
	x.send(v, work)
	cycle := x.cycle[:0]
	for u := v; x.parent[u] >= 0; { // walk once around the cycle
		before := x.up[u]
		x.parent[u], x.up[u] = -1, -1
		x.enqueue(u)
		cycle = append(cycle, u)
		u = before
	}
	x.cycle = cycle
	for _, u := range cycle {
		x.attach(u, work)
	}
}

// attach looks for an arc into u that has zero reduced cost and closes no
// cycle. It makes that arc u's parent.
func (x *exchange) attach(u int32, work *meter) {
	links := x.links[x.start[u]:x.start[u+1]]
	work.spend(2 * len(links))
	at := x.label[u]
	for _, l := range links {
		back := l.side ^ 1
		if x.label[l.to]+x.costs[back] == at && x.nearRoot(l.to, u, work) {
			x.parent[u], x.up[u] = back, l.to
			return
		}
	}
}
