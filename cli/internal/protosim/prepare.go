package protosim

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// prepare starts loading state for each given partition, unless loading has
// already begun. It cancels the loading of all other partitions.
func (p *process) prepare(parts []strategy.TopicPartition) {
	before := p.warmAt
	p.warmAt = make(map[strategy.TopicPartition]time.Duration, len(parts))
	for _, tp := range parts {
		at, running := before[tp]
		if !running {
			at = p.c.now + p.c.cfg.Prepare
			p.c.at(at, func() {
				if p.warmAt[tp] == at {
					p.step(membership.Prepared{Partition: tp})
				}
			})
		}
		p.warmAt[tp] = at
	}
}

// warmUpLeft returns how long the assign callback still needs to load the state
// of the given partitions. Partitions load in parallel.
func (p *process) warmUpLeft(parts []strategy.TopicPartition) (left time.Duration) {
	for _, tp := range parts {
		at, begun := p.warmAt[tp]
		if !begun {
			return p.c.cfg.Prepare
		}
		left = max(left, at-p.c.now)
	}
	return left
}
