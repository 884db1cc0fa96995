package bench

import (
	"math"
	"slices"
	"time"
)

// autoscalePartitions is how many partitions an autoscaled group has.
const autoscalePartitions = 126

func autoscaleAny(seed uint64) *Sequence {
	return autoscale(seed, 20, 60, anySize)
}

func anySize(n int) int { return n }

// autoscaleDivisors rounds each size up to one that divides the partition
// count.
func autoscaleDivisors(seed uint64) *Sequence {
	return autoscale(seed, 21, 63, func(n int) int {
		for autoscalePartitions%n != 0 {
			n++
		}
		return n
	})
}

func autoscale(seed uint64, least, most int, allowed func(int) int) *Sequence {
	p := newPods(seed, 9, least)
	p.autoscale(least, most, allowed)
	return p.sequence(topics(3, autoscalePartitions/3))
}

// autoscale models a group that follows a daily load cycle with 10% noise. The
// group is resized every 15 minutes. It shrinks only if two checks in a row
// find more pods than the load needs. allowed rounds a size to one that the
// group may have.
func (p *pods) autoscale(least, most int, allowed func(int) int) {
	const (
		day    = 24 * time.Hour
		period = 15 * time.Minute
	)

	lastWanted := len(p.list)
	for elapsed := period; elapsed <= day; elapsed += period {
		p.after(elapsed, func() {
			// The load, in pods, is lowest at both ends of the day.
			// Converting the products prevents fused multiply-adds, with which
			// some CPUs would round differently.
			middle := float64(least+most) / 2
			swing := float64(most-least) / 2
			load := middle - float64(swing*math.Cos(2*math.Pi*float64(elapsed)/float64(day)))
			load *= 1 + float64(0.1*(2*p.random.Float64()-1))
			if elapsed == day {
				load = float64(least)
			}

			wanted := allowed(min(max(int(math.Round(load)), least), most))
			floor := min(lastWanted, len(p.list))
			p.scale(max(wanted, floor))
			lastWanted = wanted
		})
	}

	// Shrinking lags by one check, so one more returns the group to its least
	// size.
	p.after(day+period, func() { p.scale(least) })
}

// scale starts or stops pods until the group has the given number. It may stop
// a pod that has not joined yet.
func (p *pods) scale(size int) {
	for len(p.list) < size {
		added := p.add()
		p.starting[added.id()] = true
		p.after(p.downtime(), func() {
			if p.starting[added.id()] {
				delete(p.starting, added.id())
				p.join(added)
			}
		})
	}

	for len(p.list) > size {
		i := p.surplus()
		stopped := p.list[i]
		p.list = slices.Delete(p.list, i, i+1)

		switch {
		case p.starting[stopped.id()]:
			delete(p.starting, stopped.id()) // this cancels the scheduled join
		case stopped.isDynamic():
			p.leave(stopped)
		default: // static members stay until their sessions expire
			p.after(staticSessionTimeout, func() { p.expire(stopped) })
		}
	}
}

// surplus returns the pod to stop when the group shrinks. A user's group gives
// up its last slot, and so keeps its mix of members.
func (p *pods) surplus() int {
	if p.roster != nil {
		return len(p.list) - 1
	}
	return p.random.IntN(len(p.list))
}
