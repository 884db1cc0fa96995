package history

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A Flag is something in a history that an operator would want to look at.
type Flag struct {
	Kind     FlagKind
	Member   string // of whom it is: the instance id, or client id and host; of Idle the member's id
	Times    int    // how often: returns, generations, partitions
	From, To *Generation
	Rate     float64 // generations a minute, of a storm
}

// A FlagKind is what there is to see.
type FlagKind string

// The kinds of flags.
const (
	// Flapping: within [FlapWindow] a member came back [FlapTimes] times. Of several with one client id on one host each counts.
	Flapping FlagKind = "flapping"
	// Storm: [StormTimes] generations within [StormWindow], and as long as it goes on like that.
	Storm FlagKind = "storm"
	// Idle: a member has no partition in the last generation.
	Idle FlagKind = "idle"
	// Avoidable: more partitions moved than it took to be as even as the group can be.
	Avoidable FlagKind = "avoidable"
)

// What is too much.
const (
	FlapTimes   = 3
	FlapWindow  = time.Hour
	StormTimes  = 10
	StormWindow = 5 * time.Minute
)

// Flags returns what is to be seen in the generations that the history tells of, in the order of kinds; of each, what matters most comes first.
func (h *History) Flags() []Flag {
	told := h.Told()
	return slices.Concat(flapping(told), storms(told), idle(told), avoidable(told))
}

// flapping looks for members that come back again and again, and tells the worst time of each.
func flapping(told []*Generation) (flags []Flag) {
	returns, most := map[string][]*Generation{}, map[string]int{}
	for _, g := range told {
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
			if g.Noted { // all its members may have this client id
				most[place] = max(most[place], g.Count)
			}
		}
	}
	for _, place := range slices.Sorted(maps.Keys(returns)) {
		if runs := crowds(Flapping, returns[place], FlapTimes*max(1, most[place]), FlapWindow); len(runs) > 0 {
			f := slices.MaxFunc(runs, func(a, b Flag) int { return cmp.Compare(a.Times, b.Times) })
			f.Member = place
			flags = append(flags, f)
		}
	}
	slices.SortStableFunc(flags, func(a, b Flag) int { return cmp.Compare(b.Times, a.Times) })
	return flags
}

// places counts the members at each.
func places(g *Generation) map[string]int {
	at := make(map[string]int, len(g.Members))
	for _, m := range g.Members {
		at[m.Place()]++
	}
	return at
}

// crowds flags the runs in which so many are always within a window. Times that go backwards count as no time.
func crowds(kind FlagKind, list []*Generation, times int, window time.Duration) (flags []Flag) {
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

// storms looks for generations that follow each other too fast, the latest first.
func storms(told []*Generation) []Flag {
	flags := crowds(Storm, told, StormTimes, StormWindow)
	for i := range flags {
		if f := &flags[i]; f.To.Time.After(f.From.Time) {
			f.Rate = float64(f.Times-1) / f.To.Time.Sub(f.From.Time).Minutes()
		}
	}
	slices.Reverse(flags)
	return flags
}

func idle(told []*Generation) (flags []Flag) {
	if len(told) == 0 {
		return nil
	}
	last := told[len(told)-1]
	if !last.Measured {
		return nil
	}
	for _, m := range last.Members {
		if len(m.Assigned) > 0 || m.Draining {
			continue
		}
		f := Flag{Kind: Idle, Member: m.ID, From: last, To: last, Times: 1}
		for i := len(told) - 2; i >= 0; i-- {
			k, there := slices.BinarySearchFunc(told[i].Members, m, compareMembers)
			if !there || len(told[i].Members[k].Assigned) > 0 {
				break
			}
			f.From = told[i]
			f.Times++
		}
		flags = append(flags, f)
	}
	return flags
}

// avoidable adds up what moved beyond the minimum, and shows the worst generation.
func avoidable(told []*Generation) []Flag {
	f := Flag{Kind: Avoidable}
	for _, g := range told {
		if !g.Measured || g.Metrics.Bound || g.Metrics.Excess == 0 {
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

// A Summary counts what happened in the generations that a history tells of.
type Summary struct {
	Generations int       // that are known
	Missing     int       // between them
	From, To    time.Time // the earliest and the latest
	Joined      int       // for the first time
	Returned    int
	Left, Lost  int
	Gone        int // of whom it is not known how
	Voluntary   int
	Forced      int
	Excess      int // of the voluntary moves
	Backwards   int // generations that are earlier than the one before
	Anew        int // how often the group was made anew
}

// Summarise counts.
func (h *History) Summarise() Summary {
	var s Summary
	for i, g := range h.Told() {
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
		if g.Anew {
			s.Anew++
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
