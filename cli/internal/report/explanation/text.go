package explanation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// If a group has more than largeGroup members, the table lists only
// shownMembers of them.
const largeGroup, shownMembers = 40, 10

// A View holds the display options for an Account.
type View struct {
	Terminal output.Terminal
	Wide     bool // show all columns, and do not shorten names
	Full     bool // list all members, even in a large group
	Steps    bool // the command has a --step flag
}

// Append writes the explanation as text: the reason, a table of members, and
// any notes.
func (x *Account) Append(dst []byte, view View) []byte {
	names := output.FullNames()
	if !view.Wide {
		ids := make([]string, len(x.Members))
		for i := range x.Members {
			ids[i] = x.Members[i].Member
		}
		names = output.ShortNames(ids, view.Terminal.Width)
	}
	line := func(style output.Style, text string) {
		dst = view.Terminal.Line(dst, style, text)
	}

	line(output.Bold, names.Within(x.title()))
	line(output.Plain, names.Within(x.Why))
	if text := x.history(view.Steps); text != "" {
		line(output.Plain, names.Within(text))
	}
	if c := x.Find(x.Asked); c != nil && c.Says != x.Why {
		dst = append(dst, '\n')
		line(output.Plain, names.Within(c.Says))
	}

	dst = append(dst, '\n')
	dst = x.grid(names, view).Append(dst, view.Terminal)
	dst = append(dst, '\n')

	line(output.Plain, fmt.Sprintf("decided by: %s", x.Decided))
	switch {
	case x.recorded:
		line(output.Plain, "The trace does not record the reasons, so this explanation is inferred from the "+
			"assignment.")
	case x.Derived:
		line(output.Plain, x.Assignor+" does not report its reasons, so this explanation is inferred from the "+
			"assignment.")
	}
	if n := len(x.Together); n > 0 {
		line(output.Plain, "partitions that move with it: "+output.Partitions("", strategy.ByTopic(x.Together)))
	}
	for _, note := range x.Notes {
		line(output.Plain, names.Within(note))
	}
	return dst
}

func (x *Account) title() string {
	when := fmt.Sprintf("step %d (%s)", x.Step, x.Event)
	if x.Step == 0 {
		when = "the start"
	}
	by := "strategy " + x.Strategy
	if x.recorded {
		by = "as " + x.Strategy
	}
	return fmt.Sprintf("%s-%d after %s, %s: %s", x.Topic, x.Partition, when, by, x.Fate)
}

// history names the previous owner, or the step in which the current owner got
// the partition.
func (x *Account) history(steps bool) string {
	switch {
	case x.Left != "":
		return fmt.Sprintf("Its previous owner, %s, has left the group.", x.Left)
	case x.Since == nil || len(x.events) == 1:
		return ""
	case *x.Since < 0:
		return fmt.Sprintf("%s has owned it since before the start.", x.Owner)
	}
	when := "the start"
	if *x.Since > 0 {
		when = fmt.Sprintf("step %d (%s)", *x.Since, x.events[*x.Since])
	}
	if steps {
		return fmt.Sprintf("%s has owned it since %s; --step %d explains why.", x.Owner, when, *x.Since)
	}
	return fmt.Sprintf("%s has owned it since %s.", x.Owner, when)
}

// grid builds the table of members.
func (x *Account) grid(names *output.Names, view View) *output.Grid {
	// Capacities, classes and preferences get columns only if a member has them.
	var capacities, classes, prefer bool
	for i := range x.Members {
		c := &x.Members[i]
		capacities = capacities || c.Capacity != 1
		classes = classes || c.InClass > 0
		prefer = prefer || c.Prefer != nil
	}
	unit := "PARTITIONS"
	if x.Loads != "partitions" {
		unit = "WEIGHT"
	}
	when := "ASSIGNED"
	if x.present {
		when = "NOW"
	}

	table := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}, {Title: "ELIGIBLE"}}}
	column := func(title, group string) {
		table.Columns = append(table.Columns, output.Column{Title: title, Group: group, Right: true})
	}
	if view.Wide && unit == "WEIGHT" {
		column("PARTITIONS", "")
	}
	if capacities {
		column("CAPACITY", "")
	}
	if classes {
		column("OF CLASS", when)
	}
	column(unit, when)
	if capacities {
		column("RATIO", when)
	}
	column(unit, "IF IT MOVED")
	if capacities {
		column("RATIO", "IF IT MOVED")
	}
	if prefer {
		column("PREFER", "")
	}
	if view.Wide {
		column("OF TOPIC", "")
		column("RACK", "")
	}
	table.Columns = append(table.Columns, output.Column{Title: "BALANCE"})
	table.Legend = legend

	// The cells must follow the same conditions, in the same order, as the
	// columns above.
	shown, rest := x.selected(view)
	for _, candidate := range shown {
		row := []output.Cell{{Text: names.Show(candidate.Member)}, eligibility(candidate)}
		cell := func(text string) { row = append(row, output.Cell{Text: text}) }
		if view.Wide && unit == "WEIGHT" {
			cell(strconv.Itoa(candidate.Partitions))
		}
		if capacities {
			cell(output.Number(candidate.Capacity))
		}
		if classes {
			cell(strconv.Itoa(candidate.InClass))
		}
		cell(output.Number(candidate.Load))
		if capacities {
			cell(output.Number(candidate.Ratio))
		}
		cell(output.Number(candidate.LoadThen))
		if capacities {
			cell(output.Number(candidate.RatioThen))
		}
		if prefer {
			cell(preference(candidate))
		}
		if view.Wide {
			cell(strconv.Itoa(candidate.InTopic))
			cell(rack(candidate))
		}
		row = append(row, x.verdict(candidate))
		table.Row(row...)
	}

	if len(rest) > 0 {
		more := words.Count(len(rest), "more member")
		table.Heading(fmt.Sprintf("... and %s (%s); --full shows them", more, summary(rest)))
	}
	return table
}

func preference(c *strategy.Candidate) string {
	if c.Prefer == nil {
		return "-"
	}
	return output.Number(*c.Prefer)
}

func rack(c *strategy.Candidate) string {
	switch {
	case c.Rack == "":
		return "-"
	case c.Away:
		return output.Clean(c.Rack) + " (away)"
	}
	return output.Clean(c.Rack)
}

func eligibility(c *strategy.Candidate) output.Cell {
	if c.Barred == "" {
		return output.Cell{Text: "yes"}
	}
	return output.Cell{Text: "no: " + output.Clean(string(c.Barred)), Style: output.Faint}
}

var effects = map[strategy.Effect]output.Cell{
	strategy.EffectWorse:  {Text: "less even", Style: output.Bad},
	strategy.EffectSame:   {Text: "as even"},
	strategy.EffectBetter: {Text: "more even", Style: output.Good},
}

// verdict describes how moving the partition to c would affect the balance.
func (x *Account) verdict(c *strategy.Candidate) output.Cell {
	holder := x.Holder()
	switch {
	case holder != nil && holder.Member == c.Member && x.Owner == "":
		return output.Cell{Text: "(will get it)", Style: output.Changed}
	case holder != nil && holder.Member == c.Member:
		return output.Cell{Text: "(has it)", Style: output.Changed}
	case c.Effect == "":
		return output.Unknown()
	}
	e := effects[c.Effect]
	if c.Member == x.Before {
		e.Text += " (had it)"
	}
	return e
}

// selected orders the members: owner, previous owner, the member given to Ask,
// then the others. For a large group, only the best candidates are shown.
func (x *Account) selected(v View) (shown, rest []*strategy.Candidate) {
	holder := x.Holder()
	rank := func(c *strategy.Candidate) int {
		switch {
		case holder != nil && c.Member == holder.Member:
			return 0
		case c.Member == x.Before:
			return 1
		case c.Member == x.Asked:
			return 2
		}
		return 3
	}
	for i := range x.Members {
		shown = append(shown, &x.Members[i])
	}
	large := len(shown) > largeGroup && !v.Full
	slices.SortStableFunc(shown, func(a, b *strategy.Candidate) int {
		if c := cmp.Compare(rank(a), rank(b)); c != 0 || !large {
			return c
		}
		bar := func(c *strategy.Candidate) int { return min(1, len(c.Barred)) }
		return cmp.Or(cmp.Compare(bar(a), bar(b)), cmp.Compare(a.RatioThen, b.RatioThen))
	})
	if large {
		return shown[:shownMembers], shown[shownMembers:]
	}
	return shown, nil
}

// summary counts the omitted members by eligibility and by effect on the
// balance.
func summary(rest []*strategy.Candidate) string {
	count := map[string]int{}
	for _, c := range rest {
		text := "no: " + string(c.Barred)
		if c.Barred == "" {
			text = cmp.Or(effects[c.Effect].Text, "yes")
		}
		count[text]++
	}
	var parts []string
	for text, n := range count {
		parts = append(parts, fmt.Sprintf("%d %s", n, text))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// legend explains the columns of the table of members.
var legend = output.Legend{
	"RATIO":    "load divided by capacity",
	"PREFER":   "the strategy's preference for this member; higher is better",
	"OF CLASS": "the member's partitions of this partition's class, which the strategy spreads first",
	"OF TOPIC": "the member's partitions of this topic",
	"BALANCE":  "the group's balance if the partition moved to this member",
}
