package protosim

import (
	"maps"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// beatAfter has the client send its next heartbeat in a while; one that was to come does not.
func (c *client) beatAfter(d time.Duration) {
	c.beats++
	number := c.beats
	c.s.after(d, func() {
		if c.beats == number && !c.gone {
			c.beat()
		}
	})
}

// beat sends a heartbeat, and has the next follow.
func (c *client) beat() {
	c.beatAfter(c.s.cfg.Heartbeat)
	c.s.after(c.s.cfg.RoundTrip/2, func() {
		if !c.gone {
			c.heard()
		}
	})
}

// acknowledge sends one at once, as the client has done what it was told.
func (c *client) acknowledge() {
	c.s.requests++
	c.beat()
}

// heard is the coordinator's side of a heartbeat: it brings the member a step closer to the target, and tells it.
func (c *client) heard() {
	s := c.s
	if len(c.revoking) > 0 {
		for tp := range c.revoking {
			if c.owned[tp] {
				return // not given up yet
			}
		}
		for tp := range c.revoking {
			delete(s.holders, tp)
		}
		c.revoking = map[strategy.TopicPartition]bool{}
	} else if c.epoch == s.target && !c.unreleased {
		return
	}
	wanted := make(map[strategy.TopicPartition]bool, len(c.wanted))
	for _, tp := range c.wanted {
		wanted[tp] = true
	}
	news := false
	for tp := range c.assigned {
		if !wanted[tp] {
			c.revoking[tp] = true
			news = true
		}
	}
	maps.DeleteFunc(c.assigned, func(tp strategy.TopicPartition, _ bool) bool { return !wanted[tp] })
	if len(c.revoking) == 0 {
		c.epoch, c.unreleased = s.target, false
		for _, tp := range c.wanted {
			switch {
			case c.assigned[tp]:
			case s.holders[tp] == nil:
				s.holders[tp] = c
				c.assigned[tp] = true
				news = true
			default:
				c.unreleased = true
			}
		}
	}
	if !news {
		return
	}
	s.requests++
	told := maps.Clone(c.assigned)
	s.soon(s.cfg.RoundTrip-s.cfg.RoundTrip/2, func() {
		if !c.gone {
			c.told = told
			c.reconcile()
		}
	})
}

// reconcile gives up and takes over what the client was told, one after the other. Clients that do so in polls only wait for the next.
func (c *client) reconcile() {
	if c.busy || c.told == nil {
		return
	}
	c.busy = true
	wait := time.Duration(0)
	if poll := c.s.cfg.Poll; poll > 0 {
		wait = poll - (c.s.now-c.polls+poll)%poll
	}
	c.s.after(wait, c.giveUp)
}

func (c *client) giveUp() {
	var gone []strategy.TopicPartition
	for tp := range c.owned {
		if !c.told[tp] {
			c.stop(tp)
			gone = append(gone, tp)
		}
	}
	wait := time.Duration(0)
	if len(gone) > 0 {
		wait = c.s.cfg.Revoke
		c.s.requests++
	}
	c.s.after(wait, func() {
		for _, tp := range gone {
			delete(c.owned, tp)
		}
		c.takeOver()
	})
}

func (c *client) takeOver() {
	var fresh []strategy.TopicPartition
	for _, tp := range inOrder(c.told) {
		if !c.owned[tp] {
			fresh = append(fresh, tp)
		}
	}
	wait := time.Duration(0)
	if len(fresh) > 0 {
		wait = c.s.cfg.RoundTrip + c.s.cfg.Assign + c.s.cfg.Prepare
		c.s.requests++
	}
	told := c.told
	c.s.after(wait, func() {
		if c.gone {
			return
		}
		for _, tp := range fresh {
			c.owned[tp] = true
			c.start(tp, c.s.cfg.Start)
		}
		c.busy = false
		if maps.Equal(told, c.told) {
			c.told = nil
		}
		c.acknowledge()
		c.reconcile()
	})
}
