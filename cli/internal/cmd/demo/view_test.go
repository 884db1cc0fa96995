package demo

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// fixed returns a view with a dead member, a new member and an unowned
// partition.
func fixed() *view {
	v := &view{
		elapsed: 12340 * time.Millisecond, change: "kill member-2", keys: true, shown: 0,
		groups: []groupView{
			{spec: "sticky?cooperative", rebalancing: true,
				sums: totals{changes: 3, voluntary: 4, forced: 5, skew: 1, gap: 30 * time.Millisecond}},
			{spec: "range", sums: totals{changes: 3, voluntary: 12, forced: 5, excess: 8, skew: 2, gap: 410 * time.Millisecond, killed: 3 * time.Second}},
			{spec: "rules:/etc/by-weight-and-a-name-that-is-long.yaml", sums: totals{bound: true, skew: 0.5}},
		},
		topics: []strategy.Topic{{Name: "orders", Partitions: 6}, {Name: "p", Partitions: 1},
			{Name: "payments", Partitions: 2}},
		members: []memberView{{name: "member-1"}, {name: "member-2", state: "killed", dead: true},
			{name: "member-3"}, {name: "member-4", state: "joins"}},
		owners: []int{0, 0, 1, 2, 2, -1, 1, 2, 0}, fresh: make([]bool, 9),
	}
	v.fresh[3] = true
	for i := range 8 {
		v.lines = append(v.lines, fmt.Sprintf("%7.1fs  line %d of what has happened, which is longer than a narrow screen", float64(i), i))
	}
	return v
}

// many returns a view that is too large for the screen.
func many() *view {
	v := &view{elapsed: time.Hour, paused: true, groups: []groupView{{spec: "sticky"}}}
	for i := range 20 {
		v.members = append(v.members, memberView{name: fmt.Sprintf("member-%d", i+1)})
	}
	for i := range 5 {
		v.topics = append(v.topics, strategy.Topic{Name: fmt.Sprintf("a-topic-with-a-long-name-%d", i), Partitions: 200})
	}
	for i := range 1000 {
		v.owners, v.fresh = append(v.owners, i%20), append(v.fresh, i%7 == 0)
	}
	return v
}

func text(rows []row) string {
	var b strings.Builder
	for _, r := range rows {
		for _, c := range r {
			b.WriteString(c.Text)
		}
		b.WriteString("|\n") // the bar makes trailing spaces visible
	}
	return b.String()
}

func TestView(t *testing.T) {
	for name, v := range map[string]*view{"fixed": fixed(), "many": many()} {
		for _, size := range [][2]int{{80, 24}, {100, 40}, {60, 16}, {40, 12}, {20, 10}, {10, 3}} {
			file := fmt.Sprintf("testdata/%s_%dx%d.txt", name, size[0], size[1])
			golden.Check(t, file, text(v.rows(size[0], size[1])))
		}
	}
}

// Styles are painted with basic ANSI escape sequences.
func TestPaint(t *testing.T) {
	rows := fixed().rows(80, 24)
	plain, colored := string(paint(rows, false)), string(paint(rows, true))
	for _, part := range []string{"\x1b[31mx", "\x1b[32m+", "\x1b[31m!"} {
		if !strings.Contains(colored, part) || strings.Contains(plain, part) {
			t.Errorf("%q is not there, or without colour as well", part)
		}
	}
	if n := strings.Count(plain, "\r\n"); n != 23 || strings.HasSuffix(plain, "\n\x1b[J") {
		t.Errorf("%d line feeds for 24 rows", n)
	}
}

// The view never exceeds the screen, at any size.
func TestFits(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	wide := fixed()
	wide.groups[0].spec = "rules:日本語日本語日本語.yaml"
	wide.topics[0].Name = "日本"
	wide.members[0].name = "\x1b[31mred"
	for _, v := range []*view{fixed(), many(), wide} {
		for columns := 1; columns < 130; columns++ {
			for height := 1; height < 40; height += 3 {
				for shown := range v.groups {
					v.shown = shown
					rows := v.rows(columns, height)
					if len(rows) > height {
						t.Fatalf("%d rows in %dx%d", len(rows), columns, height)
					}
					for _, r := range rows {
						n := 0
						for _, c := range r {
							n += output.Columns(c.Text)
							if strings.ContainsRune(c.Text, '\x1b') {
								t.Fatalf("%q moves the cursor", c.Text)
							}
						}
						if n > columns {
							t.Fatalf("%d columns in %dx%d: %+v, want them to fit", n, columns, height, r)
						}
					}
				}
			}
		}
	}
}

// The latest assignment wins. A late revocation by the old owner has no effect.
func TestOwners(t *testing.T) {
	g := newGroup("g", "sticky", []strategy.Topic{{Name: "orders", Partitions: 2}, {Name: "payments", Partitions: 1}})
	a, b := &member{name: "member-1", group: g, id: "1"}, &member{name: "member-2", group: g, id: "2"}
	g.members = []*member{b, a}
	one := []strategy.TopicPartitions{{Topic: "payments", Partitions: []int32{0}}}
	see := func(want []int, fresh bool) {
		t.Helper()
		var v view
		g.fillView(&v)
		if v.members[0].name != "member-1" || !slices.Equal(v.owners, want) || v.fresh[2] != fresh {
			t.Errorf("%v is shown, new: %v, of %v", v.owners, v.fresh, v.members)
		}
	}
	g.assigned(a, one)
	see([]int{-1, -1, 0}, true)
	g.change()
	see([]int{-1, -1, 0}, false)
	g.removed(a, one)
	see([]int{-1, -1, -1}, false)
	g.assigned(a, one)
	see([]int{-1, -1, 0}, false) // the same member got the partition back, so it did not move
	g.assigned(b, one)
	g.removed(a, one)
	see([]int{-1, -1, 1}, true)
}

// A gap is the longest time between two records of a partition since the change began.
func TestGaps(t *testing.T) {
	g := newGroup("g", "sticky", []strategy.Topic{{Name: "orders", Partitions: 2}})
	at := time.Unix(1000, 0)
	if gap := g.gap(at); gap != 0 {
		t.Errorf("%v before the first record", gap)
	}
	for i, after := range []int{0, 10, 500, 510} {
		g.processed("orders", 1, int64(i), at.Add(time.Duration(after)*time.Millisecond))
	}
	if gap := g.gap(at.Add(600 * time.Millisecond)); gap != 490*time.Millisecond {
		t.Errorf("the gap is %v", gap)
	}
	if gap := g.gap(at.Add(2 * time.Second)); gap != 1490*time.Millisecond {
		t.Errorf("the gap that lasts is %v", gap)
	}
	g.change()
	g.processed("orders", 1, 2, at.Add(530*time.Millisecond))
	if gap := g.gap(at.Add(530 * time.Millisecond)); gap != 20*time.Millisecond {
		t.Errorf("since the change it is %v", gap)
	}
	if records, repeated := g.counts(); records != 5 || repeated != 1 {
		t.Errorf("%d records, %d of them again", records, repeated)
	}
}

func TestScript(t *testing.T) {
	play := func(seed uint64) (said []string) {
		s, members := newScript(seed, 3), []string{"member-1", "member-2", "member-3"}
		for range 200 {
			c := s.next(members)
			if c.kind != join && !slices.Contains(members, c.member) || c.kind == join && slices.Contains(members, c.member) {
				t.Fatalf("%s, of %v", c, members)
			}
			members = c.apply(members)
			if n := len(members); n < 2 || n > 5 {
				t.Fatalf("%d members", n)
			}
			said = append(said, c.String())
		}
		return said
	}
	first := play(1)
	if !slices.Equal(first, play(1)) || slices.Equal(first, play(2)) {
		t.Error("it is not up to the seed")
	}
	for _, kind := range []string{join, leave, kill} {
		if !slices.ContainsFunc(first, func(c string) bool { return strings.HasPrefix(c, kind) }) {
			t.Errorf("nobody is to %s", kind)
		}
	}
	alone := newScript(1, 1)
	if c := alone.next([]string{"member-1"}); c.String() != "join member-2" {
		t.Errorf("the only member is to %s", c)
	}
}
