package balance

import "math"

// A queue is what cancelCycles works with: nodes whose links are to be looked at, in a ring of count nodes from head on.
type queue struct {
	ring        []int32
	head, count int
	queued      []bool
	links       []link // of node v: from start[v] to start[v+1]
	start       []int32
	lowest      int64 // label
	cycle       []int32
}

// A link leads from a node along an arc, in its direction or against it: side is as in parent.
type link struct{ side, to int32 }

// cancelCycles sends units along cycles of negative cost until there are none (true) or the work is used up. Labels are lowered from a queue of nodes
// that were. The arcs along which they were last lowered are a forest, and one that would close a cycle in it closes one of negative cost.
func (x *exchange) cancelCycles(work *meter) bool {
	x.begin()
	work.spend(12*len(x.arcs) + 2*x.nodes)
	for scans := 0; x.count > 0; {
		if work.empty() {
			return false
		}
		x.scan(x.next(), work)
		if scans++; scans == x.nodes {
			scans = 0
			x.sweep(work)
		}
		if x.lowest < math.MinInt64/4 {
			x.restart()
		}
	}
	return true
}

// begin queues the nodes from which a label can be lowered.
func (x *exchange) begin() {
	x.ring, x.queued = x.memory.int32s(x.nodes), x.memory.bools.take(x.nodes)
	x.parent, x.up, x.mark = x.memory.int32s(x.nodes), x.memory.int32s(x.nodes), x.memory.int32s(x.nodes)
	x.uproot()
	for side, cost := range x.costs {
		if from, to := x.tails[side], x.tails[side^1]; x.label[from]+cost < x.label[to] {
			x.enqueue(from)
		}
	}
}

// uproot forgets along which sides nodes were lowered.
func (x *exchange) uproot() {
	fill(x.parent, -1)
	fill(x.up, -1)
}

// restart forgets all labels.
func (x *exchange) restart() {
	x.lowest = 0
	clear(x.label)
	x.uproot()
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
	if x.head++; x.head == len(x.ring) {
		x.head = 0
	}
	return v
}

// link lists the links of each node.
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

// scan lowers labels along the links of a node.
func (x *exchange) scan(u int32, work *meter) {
	links := x.links[x.start[u]:x.start[u+1]]
	work.spend(4*len(links) + 2)
	label, costs, at := x.label, x.costs, x.label[u]
	for _, l := range links {
		lower := at + costs[l.side]
		if lower >= label[l.to] {
			continue
		}
		closes := x.busy(l.to) && x.above(u, l.to, work)
		if x.parent[l.to], x.up[l.to] = l.side, u; closes {
			x.undo(l.to, work)
			return
		}
		label[l.to], x.lowest = lower, min(x.lowest, lower)
		x.enqueue(l.to)
	}
}

// busy tells whether a node has many links. Nearly all cycles go through one that has, and are looked for when they come to it.
func (x *exchange) busy(v int32) bool { return x.start[v+1]-x.start[v] > 8 }

// hangs tells whether v is near a root, and not below u.
func (x *exchange) hangs(v, u int32, work *meter) bool {
	steps := 0
	for v != u && v >= 0 && steps < longWalk {
		v = x.up[v]
		steps++
	}
	work.spend(steps)
	return v < 0
}

// longWalk is how far above looks. Cycles mostly are much shorter; the others are found by sweep.
const longWalk = 12

// above tells whether v is a little above u in the forest, or is u.
func (x *exchange) above(u, v int32, work *meter) bool {
	steps := 0
	for u != v && u >= 0 && steps < longWalk {
		u = x.up[u]
		steps++
	}
	work.spend(steps)
	return u == v
}

// sweep cancels the cycles that lowering labels has closed unnoticed.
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
			x.undo(u, work)
		}
	}
}

// undo sends along the cycle of v. Its nodes then hang from other arcs that are as good, if there are any: the next cycle mostly goes
// through some of them.
func (x *exchange) undo(v int32, work *meter) {
	x.send(v, work)
	cycle := x.cycle[:0]
	for u := v; x.parent[u] >= 0; { // once around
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

// attach finds an arc on which a node without one can hang: one from a node that is near a root, and so not below it.
func (x *exchange) attach(u int32, work *meter) {
	links := x.links[x.start[u]:x.start[u+1]]
	work.spend(2 * len(links))
	at := x.label[u]
	for _, l := range links {
		back := l.side ^ 1
		if x.label[l.to]+x.costs[back] == at && x.hangs(l.to, u, work) {
			x.parent[u], x.up[u] = back, l.to
			return
		}
	}
}
