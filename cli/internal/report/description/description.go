// Package description holds what a command knows of the user's group before it
// runs a strategy. Terminals, JSON and pages all show this one value, so that
// none of them leaves out a fact.
package description

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/words"
)

// Values of [Group.Protocol], as in Kafka's group.protocol.
const (
	Classic  = "classic"
	Consumer = "consumer"
)

// A Group describes a consumer group. It is the JSON field "description".
type Group struct {
	Name    string `json:"name,omitempty"`
	Brokers string `json:"-"` // from which a live group was read

	Members    int   `json:"members"`
	Static     int   `json:"static"`
	Pods       int   `json:"pods"`
	PodSizes   Span  `json:"pod_sizes"`
	Partitions int   `json:"partitions"`
	Topics     int   `json:"topics"`
	Loads      *Load `json:"loads,omitempty"` // nil if no member owns a partition
	// Idle counts the members without a partition. Without Loads, it counts
	// those for which no strategy has one.
	Idle int           `json:"idle"`
	Hot  *HotPartition `json:"hot_partition,omitempty"`

	Protocol string           `json:"protocol,omitempty"`
	Strategy string           `json:"strategy,omitempty"` // its name in Kafka
	Model    string           `json:"-"`                  // what stands for Strategy in the results, or ""
	Clients  []clients.Client `json:"clients,omitempty"`

	Assumed []string `json:"assumed,omitempty"`
	Notes   []string `json:"notes,omitempty"` // on lags and measured load
}

// A Span holds the least and the greatest of some counts.
type Span struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// SpanOf returns the span of counts, which is zero if there are none.
func SpanOf(counts []int) Span {
	if len(counts) == 0 {
		return Span{}
	}
	return Span{Min: slices.Min(counts), Max: slices.Max(counts)}
}

func (s Span) String() string {
	if s.Min == s.Max {
		return strconv.Itoa(s.Min)
	}
	return fmt.Sprintf("%d to %d", s.Min, s.Max)
}

// A Load describes the present assignment, by partition counts.
type Load struct {
	Span          // of the members' counts
	Balanced bool `json:"balanced"` // no assignment is more even
	Unowned  int  `json:"unowned"`  // partitions without an owner
	IdleHosts

	Counts     []int `json:"-"` // of each member, the highest first
	ByCapacity bool  `json:"-"` // the members' capacities differ
	// MayBeIntended says that the group's strategy is not known to balance counts.
	MayBeIntended bool `json:"-"`
}

// Assume adds an assumption, unless it is empty.
func (g *Group) Assume(text string) {
	if text != "" {
		g.Assumed = append(g.Assumed, text)
	}
}

// Facts returns the description as labelled lines. A nil group has none.
func (g *Group) Facts() (facts []page.Fact) {
	if g == nil {
		return nil
	}
	add := func(label string, parts ...string) {
		parts = slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" })
		if len(parts) > 0 {
			facts = append(facts, page.Fact{Label: label, Text: strings.Join(parts, "; ")})
		}
	}

	label := strings.TrimSpace("group " + g.Name)
	if g.Brokers != "" {
		label += " read from " + g.Brokers
	}
	add(label, g.members()+", "+words.Count(g.Partitions, "partition")+" of "+words.Count(g.Topics, "topic"))

	if g.Loads != nil {
		add("now", g.Loads.verdict(), g.idle(), g.Loads.Words(), g.Loads.unowned())
	} else {
		add("under any strategy", g.idle())
	}
	add("lag", g.Hot.Words())

	add("uses", g.protocol(), g.client())
	add("assumed", g.Assumed...)
	add("note", g.Notes...)
	return facts
}

// Append writes the description for a terminal, followed by an empty line. A
// nil group writes nothing.
func (g *Group) Append(dst []byte, term output.Terminal) []byte {
	for _, fact := range g.Facts() {
		label := output.Cell{Text: output.Clean(fact.Label) + ": ", Style: output.Bold}
		dst = term.Wrap(dst, label, output.Cell{Text: output.Clean(fact.Text)})
		dst = append(dst, '\n')
	}

	if g != nil {
		dst = append(dst, '\n')
	}
	return dst
}

// String returns the description on one line, for standard error.
func (g *Group) String() string {
	var lines []string
	for _, fact := range g.Facts() {
		lines = append(lines, fact.Label+": "+fact.Text)
	}
	return output.Clean(strings.Join(lines, "; "))
}

func (g *Group) members() string {
	var text string
	switch {
	case g.Members == 0:
		return "no members"
	case g.Static == 0:
		text = words.Count(g.Members, "dynamic member")
	case g.Static == g.Members:
		text = words.Count(g.Members, "static member")
	default:
		text = fmt.Sprintf("%d members (%d static)", g.Members, g.Static)
	}

	if g.Pods < g.Members {
		text += fmt.Sprintf(" in %s of %s", words.Count(g.Pods, "pod"), g.PodSizes)
	}
	return text
}

// Surplus is the clause for a group whose idle members no strategy can help.
const Surplus = "there are more members than partitions, so only more partitions help"

// HasSurplus reports whether members are idle although each partition has a
// member of its own. It is false under an unknown strategy, which may keep
// standbys, and for a nil group.
func (g *Group) HasSurplus() bool {
	return g != nil && g.Idle > 0 && g.Members-g.Idle >= g.Partitions &&
		(g.Loads == nil || g.Loads.Balanced && !g.Loads.MayBeIntended)
}

func (g *Group) idle() string {
	text := fmt.Sprintf("%d members are idle", g.Idle)
	switch g.Idle {
	case 0:
		return ""
	case 1:
		text = "1 member is idle"
	}
	if g.HasSurplus() {
		text += "; " + Surplus
	}
	return text
}

func (g *Group) protocol() string {
	var parts []string
	if g.Strategy != "" {
		name := g.Strategy
		if g.Model != "" && g.Model != name {
			name += " (here " + g.Model + ")"
		}
		parts = append(parts, "strategy "+name)
	}

	switch g.Protocol {
	case Classic:
		parts = append(parts, "classic protocol")
	case Consumer:
		parts = append(parts, "consumer protocol (KIP-848), so the broker assigns it")
	}
	return strings.Join(parts, ", ")
}

func (g *Group) client() string {
	if g.Clients == nil {
		return ""
	}

	names := make([]string, len(g.Clients))
	for i, client := range g.Clients {
		names[i] = string(client)
	}
	return "client " + strings.Join(names, " and ")
}

// words gives the verdict, and the loads. It lists a few uneven ones in full.
func (l *Load) verdict() string {
	const mostListed = 8

	verdict := "unbalanced"
	if l.Balanced {
		verdict = "balanced"
	}
	if l.ByCapacity {
		verdict += " for the members' capacities"
	}

	counts := l.String()
	if !l.Balanced && len(l.Counts) <= mostListed {
		texts := make([]string, len(l.Counts))
		for i, count := range l.Counts {
			texts[i] = strconv.Itoa(count)
		}
		counts = strings.Join(texts, ", ")
	}

	noun := "partitions"
	if counts == "1" {
		noun = "partition"
	}
	if l.MayBeIntended && !l.Balanced {
		return fmt.Sprintf("%s %s per member", counts, noun)
	}
	return fmt.Sprintf("%s, with %s %s per member", verdict, counts, noun)
}

func (l *Load) unowned() string {
	if l.Unowned == 0 {
		return ""
	}
	return words.Count(l.Unowned, "partition") + " without an owner"
}
