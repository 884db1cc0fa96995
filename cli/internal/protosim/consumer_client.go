package protosim

import (
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// beatAfter schedules the next heartbeat, replacing any that is scheduled.
func (c *client) beatAfter(d time.Duration) {
	c.beats++
	number := c.beats
	c.s.after(d, func() {
		if c.beats == number && !c.gone {
			c.beat()
		}
	})
}

// beat sends a heartbeat and schedules the next.
func (c *client) beat() {
	c.beatAfter(c.s.cfg.Heartbeat)
	c.s.after(c.s.cfg.RoundTrip/2, func() {
		if !c.gone {
			c.handleHeartbeat()
		}
	})
}

// acknowledge sends an immediate heartbeat to confirm an assignment.
func (c *client) acknowledge() {
	c.s.requests++
	c.beat()
}

// handleHeartbeat simulates the coordinator's handling of a heartbeat. It moves
// the member one step towards its target assignment, and sends the member's
// assignment if that changed.
func (c *client) handleHeartbeat() {
	group := c.s

	// Revoked partitions become free only when the member has released them
	// all.
	if len(c.revoking) > 0 {
		for tp := range c.revoking {
			if c.owned[tp] {
				return // the member is still revoking
			}
		}
		for tp := range c.revoking {
			delete(group.holders, tp)
		}
		c.revoking = map[strategy.TopicPartition]bool{}
	} else if c.epoch == group.target && !c.unreleased {
		return
	}

	wanted := make(map[strategy.TopicPartition]bool, len(c.wanted))
	for _, tp := range c.wanted {
		wanted[tp] = true
	}
	modified := false
	for tp := range c.assigned {
		if !wanted[tp] {
			c.revoking[tp] = true
			modified = true
		}
	}
	maps.DeleteFunc(c.assigned, func(tp strategy.TopicPartition, _ bool) bool { return !wanted[tp] })

	// Only a member with nothing to revoke advances to the target epoch. It
	// gets the free partitions now, and the others with a later heartbeat.
	if len(c.revoking) == 0 {
		c.epoch = group.target
		c.unreleased = false
		for _, tp := range c.wanted {
			switch {
			case c.assigned[tp]:
			case group.holders[tp] == nil:
				group.holders[tp] = c
				c.assigned[tp] = true
				modified = true
			default:
				c.unreleased = true
			}
		}
	}
	if !modified {
		return
	}

	// The response carries a copy, because the coordinator goes on changing its
	// own set.
	group.requests++
	received := maps.Clone(c.assigned)
	group.afterPending(group.cfg.RoundTrip-group.cfg.RoundTrip/2, func() {
		if !c.gone {
			c.received = received
			c.reconcile()
		}
	})
}

// reconcile applies the received assignment: it revokes first, then assigns. If
// Config.Poll is set, it waits for the next poll.
func (c *client) reconcile() {
	if c.busy || c.received == nil {
		return
	}
	c.busy = true
	wait := time.Duration(0)
	if poll := c.s.cfg.Poll; poll > 0 {
		wait = poll - (c.s.now-c.pollPhase+poll)%poll
	}
	c.s.after(wait, c.revoke)
}

func (c *client) revoke() {
	var gone []strategy.TopicPartition
	for tp := range c.owned {
		if !c.received[tp] {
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
	for _, tp := range slices.SortedFunc(maps.Keys(c.received), strategy.TopicPartition.Compare) {
		if !c.owned[tp] {
			fresh = append(fresh, tp)
		}
	}
	wait := time.Duration(0)
	if len(fresh) > 0 {
		wait = c.s.cfg.RoundTrip + c.s.cfg.Assign + c.s.cfg.Prepare
		c.s.requests++
	}
	received := c.received
	c.s.after(wait, func() {
		if c.gone {
			return
		}
		for _, tp := range fresh {
			c.owned[tp] = true
			c.start(tp, c.s.cfg.Start)
		}
		c.busy = false
		if maps.Equal(received, c.received) {
			c.received = nil
		}
		c.acknowledge()
		c.reconcile()
	})
}
