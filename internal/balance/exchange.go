package balance

import "math"

// An exchange is the whole problem as a network small enough for exact work on the later objectives. Units flow from
// lots (the partitions of a topic with the same racks) over lanes to members, where a topic has several lots over a
// pair node that sees all a member has of the topic, then over the host to a sink. Every objective is a sum of
// convex costs of single arcs, so an assignment is optimal exactly if no cycle of the residual network has a negative
// cost. The objectives are packed into one number, each weighing more than all the lower ones can on one cycle.
type exchange struct {
	memory *memory
	nodes  int
	sink   int32
	arcs   []arc
	sides
	lots   []lot
	label  []int64
	parent []int32 // the side that a node was last lowered along, -1: none
	up     []int32 // the node that this side leads from, -1: none. Walks take this alone, and there are many
	mark   []int32
	queue
	guesser
	loads int32 // arc that leads from member 0; those of the others follow
}

// A lot is a set of partitions of one topic that differ in their owners alone; lanes are its arcs.
type lot struct {
	topic      int32
	partitions []int32
	lanes      []lane
	takers     int32 // of its topic
}

type lane struct{ member, arc int32 }

// An arc carries low ≤ flow ≤ high units. The next one costs linear + square*(2*flow+1), and moving once all owned
// ones are on it. A square is that of the flow as even as can be over so many parts; 0: it is one.
type arc struct {
	from, to               int32
	flow, low, high, owned int32
	parts                  int32
	moving, linear, square int64
}

// sides are what searches need of arcs, close together: arc i forward is side 2i, and backward it is side 2i+1.
type sides struct {
	costs []int64 // of one unit more or one less, or never
	tails []int32 // node that the side leads from; that of side^1 is where it leads to
}

// never is so much that adding any label to it is no gain: labels are at most 0 and stay above math.MinInt64/2.
const never = math.MaxInt64 / 2

func (a *arc) next(flow int32) int64 {
	part := flow
	if a.parts > 1 {
		part /= a.parts
	}
	cost := a.linear + a.square*(2*int64(part)+1)
	if flow >= a.owned {
		cost += a.moving
	}
	return cost
}

func (x *exchange) update(i int32) {
	a, cost := &x.arcs[i], x.costs[2*i:2*i+2]
	cost[0], cost[1] = never, never
	if a.flow < a.high {
		cost[0] = a.next(a.flow)
	}
	if a.flow > a.low {
		cost[1] = -a.next(a.flow - 1)
	}
}

// prepare derives sides and links from the arcs, and sets all labels to 0.
func (x *exchange) prepare() {
	x.costs, x.tails = x.memory.int64s(2*len(x.arcs)), x.memory.int32s(2*len(x.arcs))
	for i := range x.arcs {
		x.tails[2*i], x.tails[2*i+1] = x.arcs[i].from, x.arcs[i].to
		x.update(int32(i))
	}
	x.link()
	x.label = x.memory.int64s(x.nodes)
}

// settle makes the flow optimal and returns true, unless the work is used up first.
func (x *exchange) settle(work *meter) bool {
	x.prepare()
	if x.near && work.left > routeWork*int64(len(x.arcs)+x.nodes) { // what little work there is goes further with cycles, each of which is a gain
		if x.guess(); x.route(work, mostPhases) {
			return true
		}
	}
	x.guess()
	return x.cancelCycles(work)
}

// send moves as many units along the cycle through v as lower the cost: each unit more costs twice the squares on
// the way more than the one before, until an arc reaches a bound or its owned units.
func (x *exchange) send(v int32, work *meter) {
	var cost, slope int64
	most := int64(math.MaxInt32)
	u := v
	for {
		e := x.parent[u]
		a := &x.arcs[e>>1]
		slope += 2 * a.square
		cost += x.costs[e]
		if e&1 == 0 {
			most = min(most, int64(a.high-a.flow))
			if a.flow < a.owned {
				most = min(most, int64(a.owned-a.flow))
			}
		} else {
			most = min(most, int64(a.flow-a.low))
			if a.flow > a.owned {
				most = min(most, int64(a.flow-a.owned))
			}
		}
		work.spend(8)
		if u = x.up[u]; u == v {
			break
		}
	}
	if slope > 0 {
		most = min(most, (-cost+slope-1)/slope)
	}
	for {
		e := x.parent[u]
		before := x.up[u]
		if e&1 == 0 {
			x.arcs[e>>1].flow += int32(most)
		} else {
			x.arcs[e>>1].flow -= int32(most)
		}
		x.update(e >> 1)
		if u = before; u == v {
			break
		}
	}
}
