package balance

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

// route makes the flow optimal. If it runs out of phases or budget, it restores
// the flow and returns false.
func (x *exchange) route(work *meter, phases int) bool {
	r := &router{
		exchange: x, work: work, excess: x.memory.int32s(x.nodes), distance: x.memory.int64s(x.nodes),
		resume: x.memory.int32s(x.nodes), ties: x.memory.int32s(x.nodes)[:0],
		far: x.memory.reached.take(2 * x.nodes)[:0],
	}
	was := x.memory.int32s(len(x.arcs))
	for i := range x.arcs {
		was[i] = x.arcs[i].flow
	}
	r.unbalance()
	for phase := 0; !work.empty(); phase++ {
		if !r.relabel() {
			return true
		}
		if phase == phases {
			break
		}
		copy(r.resume, x.start)
		for v := range int32(x.nodes) {
			if r.excess[v] > 0 && r.resume[v] != closed {
				r.excess[v] -= r.carry(v, r.excess[v])
			}
		}
	}
	for i, flow := range was {
		x.arcs[i].flow = flow
		x.update(int32(i))
	}
	return false
}

// unbalance changes each arc's flow until neither direction has a negative
// reduced cost. It records the resulting excess at each node.
func (r *router) unbalance() {
	label := r.label
	costs := r.costs
	tails := r.tails
	for side := range costs {
		from, to := tails[side], tails[side^1]
		for label[from]+costs[side] < label[to] && !r.work.empty() {
			units := r.span(int32(side))
			r.pass(int32(side), units)
			r.excess[from] -= units
			r.excess[to] += units
		}
	}
	r.work.spend(2 * len(costs))
}

// span returns how much flow a residual arc can carry at its current cost.
func (r *router) span(side int32) int32 {
	a := &r.arcs[side>>1]
	switch {
	case a.square != 0:
		return 1
	case side&1 != 0:
		return a.flow - a.low
	}
	return a.high - a.flow
}

// pass sends units along one direction of an arc.
func (r *router) pass(side, units int32) {
	if side&1 != 0 {
		units = -units
	}
	r.arcs[side>>1].flow += units
	r.update(side >> 1)
	r.work.spend(12)
}

// relabel raises each node's potential by its distance from the nearest node
// with an excess, using Dijkstra's algorithm. Every deficit is then reachable
// at zero reduced cost. It returns false if no deficit remains.
func (r *router) relabel() bool {
	lacking := 0
	r.ties, r.far = r.ties[:0], r.far[:0]
	for v, excess := range r.excess {
		r.distance[v] = infinite / 2
		if excess > 0 {
			r.distance[v], r.ties = 0, append(r.ties, int32(v))
		} else if excess < 0 {
			lacking++
		}
	}
	if lacking == 0 {
		return false
	}
	r.work.spend(8 * r.nodes)
	var farthest int64
	for lacking > 0 {
		u := r.nearest()
		farthest = r.distance[u]
		if r.excess[u] < 0 {
			lacking--
		}
		r.reach(u)
	}
	for v, distance := range r.distance {
		r.label[v] += min(distance, farthest) - farthest
	}
	return true
}

// nearest pops the next node whose distance is final. Such a node exists until
// all deficits are reached, because the original flow was feasible.
func (r *router) nearest() int32 {
	if n := len(r.ties) - 1; n >= 0 {
		u := r.ties[n]
		r.ties = r.ties[:n]
		return u
	}
	for {
		r.work.spend(16)
		if next := r.far.pop(); next.distance == r.distance[next.node] {
			return next.node
		}
	}
}

// reach relaxes the arcs that leave node u.
func (r *router) reach(u int32) {
	links := r.links[r.start[u]:r.start[u+1]]
	label := r.label
	costs := r.costs
	distance := r.distance
	r.work.spend(2*len(links) + 4)
	here := distance[u]
	from := here + label[u]
	for _, l := range links {
		d := from + costs[l.side] - label[l.to]
		if d >= distance[l.to] {
			continue
		}
		distance[l.to] = d
		if d == here {
			r.ties = append(r.ties, l.to)
		} else {
			r.far.push(reached{d, l.to})
		}
	}
}

// carry sends up to the given amount of flow from u to nodes with a deficit,
// along arcs of zero reduced cost. It returns the amount sent.
func (r *router) carry(u, units int32) (carried int32) {
	if r.excess[u] < 0 {
		carried = min(units, -r.excess[u])
		r.excess[u] += carried
	}
	first := r.resume[u]
	end := r.start[u+1]
	from := r.label[u]
	r.resume[u] = closed
	k := first
	for ; k < end && carried < units; k++ {
		l := r.links[k]
		if from+r.costs[l.side] != r.label[l.to] || r.resume[l.to] == closed {
			continue
		}
		if n := r.carry(l.to, min(units-carried, r.span(l.side))); n > 0 {
			r.pass(l.side, n)
			carried += n
		}
	}
	r.work.spend(2*int(k-first) + 8)
	if carried == units {
		r.resume[u] = max(first, k-1)
	}
	return carried
}

// A frontier is a min-heap of nodes by distance. It avoids container/heap,
// which would allocate on every push.
type frontier []reached

type reached struct {
	distance int64
	node     int32
}

func (f *frontier) push(r reached) {
	heap := append(*f, r)
	i := len(heap) - 1
	for ; i > 0 && heap[(i-1)/2].distance > r.distance; i = (i - 1) / 2 {
		heap[i] = heap[(i-1)/2]
	}
	heap[i], *f = r, heap
}

func (f *frontier) pop() reached {
	heap := *f
	first := heap[0]
	last := heap[len(heap)-1]
	n := len(heap) - 1
	i := 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && heap[child+1].distance < heap[child].distance {
			child++
		}
		if heap[child].distance >= last.distance {
			break
		}
		heap[i], i = heap[child], child
	}
	heap[i], *f = last, heap[:n]
	return first
}
