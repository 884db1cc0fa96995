package balance

import "container/heap"

// A router solves an [exchange] network by the primal-dual method (Ahuja,
// Magnanti and Orlin, Network Flows, 9.8 and 14.4). Each arc first gets the
// flow that is optimal for the estimated node potentials. That leaves excesses
// and deficits at nodes, which each phase reduces along shortest paths. With a
// good estimate, a few passes over the arcs are enough. Cycle cancelling, in
// contrast, needs one pass per cycle.
type router struct {
	*exchange
	work     *meter
	excess   []int32 // per node; negative for a deficit
	distance []int64
	resume   []int32 // per node, the index of the next arc to try, or [closed]
	ties     []int32 // nodes at the current distance, which bypass the heap
	far      frontier
}

// closed marks a node that is on the current path or is a dead end.
const closed = -1

// maxPhases is the number of shortest-path phases after which the solver falls
// back to cycle cancelling. Correcting an arc's estimated flow by one unit
// takes about one phase.
var maxPhases = 8

// routeWork estimates the cost of maxPhases phases, per arc and node.
const routeWork = 100

// These are the router's charges to the budget. They are rough estimates of
// each step's time (see [meter.spend]), and no part of any arc's cost. Higher
// charges make the router give up sooner.
const (
	arcWork       = 2  // computing one residual arc's reduced cost
	reachWork     = 4  // visiting a node in Dijkstra's algorithm, apart from its arcs
	carryWork     = 8  // visiting a node in the depth-first search, apart from its arcs
	potentialWork = 8  // resetting one node's distance and updating its potential
	passWork      = 12 // changing an arc's flow and recomputing both residual costs
	popWork       = 16 // removing the nearest node from the heap
)

// route makes the flow optimal. If it runs out of phases or budget, it restores
// the flow and returns false.
func (x *exchange) route(work *meter, phases int) bool {
	solver := &router{
		exchange: x, work: work, excess: x.memory.int32s(x.nodes), distance: x.memory.int64s(x.nodes),
		resume: x.memory.int32s(x.nodes), ties: x.memory.int32s(x.nodes)[:0],
		far: x.memory.reached.take(2 * x.nodes)[:0],
	}

	// While a node has an excess, the flow is no valid assignment. Keep the
	// original to fall back on.
	original := x.memory.int32s(len(x.arcs))
	for i := range x.arcs {
		original[i] = x.arcs[i].flow
	}

	solver.unbalance()
	for phase := 0; !work.empty(); phase++ {
		if !solver.raisePotentials() {
			return true
		}
		if phase == phases {
			break
		}

		// Send each excess towards the deficits, along the shortest paths.
		copy(solver.resume, x.start)
		for node := range int32(x.nodes) {
			if solver.excess[node] > 0 && solver.resume[node] != closed {
				sent := solver.carry(node, solver.excess[node])
				solver.excess[node] -= sent
			}
		}
	}

	for i, flow := range original {
		x.arcs[i].flow = flow
		x.update(int32(i))
	}
	return false
}

// unbalance changes each arc's flow until neither direction has a negative
// reduced cost. It records the resulting excess at each node.
func (r *router) unbalance() {
	potential := r.potential
	costs := r.costs
	tails := r.tails

	for side := range costs {
		from, to := tails[side], tails[side^1]
		for potential[from]+costs[side] < potential[to] && !r.work.empty() {
			units := r.span(int32(side))
			r.pass(int32(side), units)
			r.excess[from] -= units
			r.excess[to] += units
		}
	}
	r.work.spend(arcWork * len(costs))
}

// span returns how much flow a residual arc can carry at its current cost. It
// ignores arc.owned, because the router runs only where arc.moving is 0.
func (r *router) span(side int32) int32 {
	edge := &r.arcs[side>>1]
	switch {
	case edge.square != 0:
		return 1 // each further unit costs more
	case isReverse(side):
		return edge.flow - edge.low
	}
	return edge.high - edge.flow
}

// pass sends units along one direction of an arc.
func (r *router) pass(side, units int32) {
	r.arcs[side>>1].flow += direction(side) * units
	r.update(side >> 1)
	r.work.spend(passWork)
}

// raisePotentials raises each node's potential by its distance from the nearest
// node with an excess, using Dijkstra's algorithm. Every deficit is then
// reachable at zero reduced cost. It returns false if no deficit remains.
func (r *router) raisePotentials() bool {
	// All nodes with an excess are sources. The other nodes start far enough
	// below infinite that a saturated arc cannot reach them.
	deficits := 0
	r.ties, r.far = r.ties[:0], r.far[:0]
	for node, excess := range r.excess {
		r.distance[node] = infinite / 2
		if excess > 0 {
			r.distance[node] = 0
			r.ties = append(r.ties, int32(node))
		} else if excess < 0 {
			deficits++
		}
	}
	if deficits == 0 {
		return false
	}
	r.work.spend(potentialWork * r.nodes)

	// Settle nodes by ascending distance, up to the last deficit.
	var farthest int64
	for deficits > 0 {
		node := r.nearest()
		farthest = r.distance[node]
		if r.excess[node] < 0 {
			deficits--
		}
		r.reach(node)
	}

	// Nodes that were not settled count as being at the farthest distance.
	// Subtracting that distance everywhere changes no reduced cost, and keeps
	// potentials at or below 0.
	for node, distance := range r.distance {
		r.potential[node] += min(distance, farthest) - farthest
	}
	return true
}

// nearest pops the next node whose distance is final. Such a node exists until
// all deficits are reached, because the original flow was feasible.
func (r *router) nearest() int32 {
	if last := len(r.ties) - 1; last >= 0 {
		node := r.ties[last]
		r.ties = r.ties[:last]
		return node
	}

	// A node is pushed again whenever its distance falls, so skip stale
	// entries.
	for {
		r.work.spend(popWork)
		next := heap.Pop(&r.far).(reached)
		if next.distance == r.distance[next.node] {
			return next.node
		}
	}
}

// reach relaxes the arcs that leave a node.
func (r *router) reach(node int32) {
	links := r.links[r.start[node]:r.start[node+1]]
	potential := r.potential
	costs := r.costs
	distance := r.distance
	r.work.spend(arcWork*len(links) + reachWork)

	here := distance[node]
	from := here + potential[node]
	for _, edge := range links {
		candidate := from + costs[edge.side] - potential[edge.to]
		if candidate >= distance[edge.to] {
			continue
		}

		distance[edge.to] = candidate
		if candidate == here {
			r.ties = append(r.ties, edge.to)
		} else {
			heap.Push(&r.far, reached{candidate, edge.to})
		}
	}
}

// carry sends up to the given amount of flow from a node to nodes with a
// deficit, depth first along arcs of zero reduced cost. It returns the amount
// sent.
func (r *router) carry(node, units int32) (carried int32) {
	if r.excess[node] < 0 {
		carried = min(units, -r.excess[node])
		r.excess[node] += carried
	}

	// Arcs of zero reduced cost can form cycles, so the node is closed while it
	// is on the path.
	first := r.resume[node]
	end := r.start[node+1]
	from := r.potential[node]
	r.resume[node] = closed
	next := first
	for ; next < end && carried < units; next++ {
		edge := r.links[next]
		if from+r.costs[edge.side] != r.potential[edge.to] || r.resume[edge.to] == closed {
			continue
		}
		sent := r.carry(edge.to, min(units-carried, r.span(edge.side)))
		if sent > 0 {
			r.pass(edge.side, sent)
			carried += sent
		}
	}
	r.work.spend(arcWork*int(next-first) + carryWork)

	// If everything was sent, the last arc may have room left, so the next
	// visit resumes there. Otherwise the node stays closed for this phase.
	if carried == units {
		r.resume[node] = max(first, next-1)
	}
	return carried
}

// A frontier is a min-heap of nodes by distance.
type frontier []reached

type reached struct {
	distance int64
	node     int32
}

func (f *frontier) Len() int           { return len(*f) }
func (f *frontier) Less(i, j int) bool { return (*f)[i].distance < (*f)[j].distance }
func (f *frontier) Swap(i, j int)      { (*f)[i], (*f)[j] = (*f)[j], (*f)[i] }
func (f *frontier) Push(entry any)     { *f = append(*f, entry.(reached)) }

func (f *frontier) Pop() any {
	last := (*f)[len(*f)-1]
	*f = (*f)[:len(*f)-1]
	return last
}
