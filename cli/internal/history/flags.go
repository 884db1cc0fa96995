package history

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A Flag reports a suspicious pattern in a group's history.
type Flag struct {
	Kind     FlagKind
	Member   string // the member's [Member.Place] if Kind is Flapping; its ID if Kind is Idle
	Times    int    // number of rejoins, generations or moves, depending on Kind
	From, To *Generation
	Rate     float64 // generations per minute, if Kind is Storm
}

// A FlagKind names a suspicious pattern.
type FlagKind string

// The kinds of flags.
const (
	// Flapping means that a member rejoined [FlapTimes] times within
	// [FlapWindow]. The threshold is multiplied by the number of members that
	// share its client ID and host.
	Flapping FlagKind = "flapping"
	// Storm means that the group had at least [StormTimes] generations within
	// [StormWindow].
	Storm FlagKind = "storm"
	// Idle means that a member has no partition in the last generation.
	Idle FlagKind = "idle"
	// Avoidable means that more partitions moved than the best balance
	// required.
	Avoidable FlagKind = "avoidable"
)

// Thresholds for Flapping and Storm.
const (
	FlapTimes   = 3
	FlapWindow  = time.Hour
	StormTimes  = 10
	StormWindow = 5 * time.Minute
)

// Flags returns the suspicious patterns in the selected generations. They are
// grouped by kind, with the most important of each kind first.
func (h *History) Flags() []Flag {
	selected := h.Selected()
	return slices.Concat(flapping(selected), storms(selected), idle(selected), avoidable(selected))
}

// flapping flags each member's longest burst of rejoins.
func flapping(selected []*Generation) (flags []Flag) {
	returns, most := map[string][]*Generation{}, map[string]int{}
	for _, g := range selected {
		var at map[string]int
		for _, a := range g.Joined {
			if !a.Returned {
				continue
			}
			if at == nil {
				at = places(g)
			}
			place := a.Place()
			returns[place], most[place] = append(returns[place], g), max(most[place], at[place])
			if g.Noted { // the members are unknown, so assume that all share this client ID
				most[place] = max(most[place], g.Count)
			}
		}
	}
	for _, place := range slices.Sorted(maps.Keys(returns)) {
		if runs := bursts(Flapping, returns[place], FlapTimes*max(1, most[place]), FlapWindow); len(runs) > 0 {
			f := slices.MaxFunc(runs, func(a, b Flag) int { return cmp.Compare(a.Times, b.Times) })
			f.Member = place
			flags = append(flags, f)
		}
	}
	slices.SortStableFunc(flags, func(a, b Flag) int { return cmp.Compare(b.Times, a.Times) })
	return flags
}

// places counts the members that share each instance ID, or each client ID and
// host; see [Member.Place].
func places(g *Generation) map[string]int {
	at := make(map[string]int, len(g.Members))
	for _, m := range g.Members {
		at[m.Place()]++
	}
	return at
}

// bursts returns a flag for each burst of rebalances. A burst begins when the
// given number of consecutive generations occur within the time window, and
// lasts while that remains true. If timestamps go backwards, the elapsed time
// counts as zero.
func bursts(kind FlagKind, list []*Generation, times int, window time.Duration) (flags []Flag) {
	for i := 0; i+times <= len(list); {
		if list[i+times-1].Time.Sub(list[i].Time) > window {
			i++
			continue
		}
		end := i + times
		for end < len(list) && list[end].Time.Sub(list[end-times+1].Time) <= window {
			end++
		}
		flags = append(flags, Flag{Kind: kind, Times: end - i, From: list[i], To: list[end-1]})
		i = end
	}
	return flags
}

// storms flags bursts of rebalances, with the latest burst first.
func storms(selected []*Generation) []Flag {
	flags := bursts(Storm, selected, StormTimes, StormWindow)
	for i := range flags {
		if f := &flags[i]; f.To.Time.After(f.From.Time) {
			f.Rate = float64(f.Times-1) / f.To.Time.Sub(f.From.Time).Minutes()
		}
	}
	slices.Reverse(flags)
	return flags
}

func idle(selected []*Generation) (flags []Flag) {
	if len(selected) == 0 {
		return nil
	}
	last := selected[len(selected)-1]
	if !last.Measured {
		return nil
	}
	for _, m := range last.Members {
		if len(m.Assigned) > 0 || m.Draining || m.Deploy.Name != "" {
			continue
		}
		f := Flag{Kind: Idle, Member: m.ID, From: last, To: last, Times: 1}
		for i := len(selected) - 2; i >= 0; i-- {
			k, there := slices.BinarySearchFunc(selected[i].Members, m, compareMembers)
			if !there || len(selected[i].Members[k].Assigned) > 0 {
				break
			}
			f.From = selected[i]
			f.Times++
		}
		flags = append(flags, f)
	}
	return flags
}

// avoidable sums the moves beyond the necessary minimum. The flag points to the
// generation with the most such moves.
func avoidable(selected []*Generation) []Flag {
	f := Flag{Kind: Avoidable}
	for _, g := range selected {
		if !g.Judged() || g.Metrics.Excess == 0 {
			continue
		}
		f.Times += g.Metrics.Excess
		if f.From == nil || g.Metrics.Excess > f.From.Metrics.Excess {
			f.From, f.To = g, g
		}
	}
	if f.Times == 0 {
		return nil
	}
	return []Flag{f}
}

// A Summary holds totals over the selected generations.
type Summary struct {
	Generations int       // the number of generations found
	Missing     int       // the number of generations missing between the first and the last
	From, To    time.Time // times of the earliest and the latest generation
	Joined      int       // first-time joins
	Returned    int
	Left, Lost  int
	Gone        int // departures of unknown cause
	Voluntary   int
	Forced      int
	Excess      int // moves beyond the minimum that the best balance required
	Backwards   int // generations with an earlier timestamp than their predecessor
	Recreated   int // times that the group was recreated
}

// Summarise returns totals over the selected generations.
func (h *History) Summarise() Summary {
	var s Summary
	for i, g := range h.Selected() {
		s.Generations++
		if i > 0 {
			s.Missing += g.Missing
			if g.Back > 0 {
				s.Backwards++
			}
		}
		if s.From.IsZero() || g.Time.Before(s.From) {
			s.From = g.Time
		}
		if g.Time.After(s.To) {
			s.To = g.Time
		}
		if g.Recreated {
			s.Recreated++
		}
		if g.Cause != First {
			s.members(g)
		}
		s.Voluntary += g.Voluntary
		s.Forced += g.Forced
		if g.Measured && !g.Metrics.Bound {
			s.Excess += g.Metrics.Excess
		}
	}
	return s
}

func (s *Summary) members(g *Generation) {
	for _, a := range g.Joined {
		if a.Returned {
			s.Returned++
		} else {
			s.Joined++
		}
	}
	for _, d := range g.Gone {
		switch d.How {
		case Left:
			s.Left++
		case Lost:
			s.Lost++
		default:
			s.Gone++
		}
	}
}
