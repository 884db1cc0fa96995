package balance

// prices are a proof that the assignment at hand has the fewest moves: a solution of the dual problem, in which a unit that is not with its owner
// costs 1. By complementary slackness all assignments with as few moves agree with them, so that they tell, for a topic and a taker:
//
//   - the taker's price is one above the topic's: it keeps all that it owns of the topic, and may gain more;
//   - they are equal: it may have what it owns or less, and gains nothing;
//   - it is below: it has nothing of the topic.
//
// A load may change only where the member's price is the sink's. Exact work on racks and spread within these bounds is work on a fraction of the
// network, and never has to look at moves.
type prices struct {
	topic, member []int32
	sink          int32
}

// A holding is what a member has of a topic, where it has or owns anything.
type holding struct {
	member  int32
	holds   bool
	surplus int32 // the sign of what it has more than it owns
}

// mostPasses bounds the search for prices. It takes about as many as a partition's worth of load passes through members.
var mostPasses = 64

// stillPrices are those of a group in which nothing moves, whatever its hosts and tolerance: owners keep all, and anybody may gain the rest.
func stillPrices(p *Problem) *prices {
	c := &prices{topic: p.memory.int32s(len(p.Partitions)), member: p.memory.int32s(p.Members)}
	fill(c.topic, -1)
	return c
}

// findPrices finds prices for the open parts by Bellman and Ford. It returns nil if that takes too long.
func (d *division) findPrices(bounds *limits) *prices {
	p := d.problem
	c := &prices{topic: p.memory.int32s(len(p.Partitions)), member: p.memory.int32s(p.Members)}
	holdings, start := d.holdings()
	for range mostPasses {
		lowered := false
		for t, takers := range d.takers {
			lowered = c.lowerAlong(t, takers, holdings[start[t]:start[t+1]]) || lowered
		}
		if !c.lowerOverSink(d.loads, bounds) && !lowered {
			return c
		}
	}
	return nil
}

// holdings lists those of topic t from start[t] to start[t+1].
func (d *division) holdings() (list []holding, start []int32) {
	p := d.problem
	list, start = p.memory.holdings.take(min(d.subscriptions(), 2*len(d.owner)))[:0], p.memory.int32s(len(p.Partitions)+1)
	held, owned := p.memory.int32s(p.Members), p.memory.int32s(p.Members)
	for t, takers := range d.takers {
		if d.isOpen(int32(t)) {
			for _, m := range takers {
				held[m], owned[m] = 0, 0
			}
			tally(held, d.owner[d.bases[t]:d.bases[t+1]])
			tally(owned, p.Owner[d.bases[t]:d.bases[t+1]])
			for _, m := range takers {
				if held[m]|owned[m] != 0 {
					list = append(list, holding{m, held[m] > 0, max(-1, min(held[m]-owned[m], 1))})
				}
			}
		}
		start[t+1] = int32(len(list))
	}
	return list, start
}

// lowerAlong lowers the price of a topic to what its holders ask for a unit, and those of its takers to what a unit costs them then.
func (c *prices) lowerAlong(t int, takers []int32, holdings []holding) bool {
	price := c.topic[t]
	for _, h := range holdings {
		if h.holds {
			price = min(price, c.member[h.member]-max(h.surplus, 0))
		}
	}
	if price == c.topic[t] {
		return false
	}
	c.topic[t] = price
	for _, m := range takers {
		c.member[m] = min(c.member[m], price+1)
	}
	for _, h := range holdings {
		if h.surplus < 0 {
			c.member[h.member] = min(c.member[h.member], price)
		}
	}
	return true
}

// lowerOverSink passes the lowest price of members that may have one more on to those that may have one less.
func (c *prices) lowerOverSink(loads []int32, bounds *limits) bool {
	price := c.sink
	for m, load := range loads {
		if load < bounds.high[m] {
			price = min(price, c.member[m])
		}
	}
	if price == c.sink {
		return false
	}
	c.sink = price
	for m, load := range loads {
		if load > bounds.low[m] {
			c.member[m] = min(c.member[m], price)
		}
	}
	return true
}

// gains tells whether a taker of a topic may have partitions of it that are not its own. Without prices everybody may.
func (c *prices) gains(t, m int32) bool { return c == nil || c.member[m] > c.topic[t] }

// gives tells whether a taker of a topic may or may not keep what it owns of it, and has nothing else.
func (c *prices) gives(t, m int32) bool { return c != nil && c.member[m] == c.topic[t] }
