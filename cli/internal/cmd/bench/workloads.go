package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Names for sets of workloads.
const (
	all      = "all"
	profiles = "profiles"
)

// load returns the selected workloads in command-line order, without
// duplicates.
func (o *options) load() ([]bench.Workload, error) {
	names := o.workloads
	if len(names) == 0 {
		names = []string{profiles}
		if o.list {
			names = []string{all}
		}
	}
	known := bench.All()
	var list []bench.Workload
	seen := map[string]bool{}
	for _, name := range names {
		found, err := o.find(known, name)
		if err != nil {
			return nil, err
		}
		for _, w := range found {
			if !seen[w.Name] {
				seen[w.Name] = true
				list = append(list, w)
			}
		}
	}
	if o.own != nil { // the group has the traits already
		return list, nil
	}
	return o.traits.apply(list)
}

// find returns the workloads that a name, pattern or file path selects.
func (o *options) find(known []bench.Workload, name string) ([]bench.Workload, error) {
	if o.own != nil {
		return o.own.find(name)
	}
	switch name {
	case all:
		return known, nil
	case profiles:
		return bench.Profiles(), nil
	}

	// Built-in workloads take precedence over files.
	found, err := match(known, name)
	switch {
	case err != nil || found != nil:
		return found, err
	case !isFile(name):
		return nil, unknown(known, name)
	case !isPattern(name):
		w, err := o.open(name)
		return []bench.Workload{w}, err
	}

	files, err := filepath.Glob(name)
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("no file matches %s", name)
	}
	for _, file := range files {
		w, err := o.open(file)
		if err != nil {
			return nil, err
		}
		found = append(found, w)
	}
	return found, nil
}

// match returns the workloads that a name, a prefix or a pattern selects.
func match(known []bench.Workload, name string) ([]bench.Workload, error) {
	var found []bench.Workload
	for _, w := range known {
		ok := w.Name == name || strings.HasPrefix(w.Name, strings.TrimSuffix(name, "/")+"/")
		if isPattern(name) {
			var err error
			ok, err = path.Match(slashless(name), slashless(w.Name))
			if err != nil {
				return nil, cmdutil.Usage("the pattern %q is malformed", name)
			}
		}
		if ok {
			found = append(found, w)
		}
	}
	return found, nil
}

func isPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// slashless replaces slashes with NUL, so that * in a pattern also matches
// across slashes.
func slashless(s string) string { return strings.ReplaceAll(s, "/", "\x00") }

// isFile distinguishes a file from a workload name by its extension.
func isFile(name string) bool { return source.HasInputExtension(name) }

func unknown(known []bench.Workload, name string) error {
	var names []string
	groups := map[string]bool{}
	for _, w := range known {
		names = append(names, w.Name)
		if g := group(w.Name); !groups[g] {
			groups[g] = true
			names = append(names, g)
		}
	}
	if near := suggest.Nearest(name, names); near != "" {
		return cmdutil.Usage("unknown workload %q; did you mean %q? --list shows the names; a workload file must end "+
			"in .yaml or .jsonl", name,
			near)
	}
	return cmdutil.Usage("unknown workload %q; --list shows the names; a workload file must end in .yaml or .jsonl",
		name)
}

// group returns the part of a workload's name before the first slash. Workloads
// with the same prefix share a table.
func group(name string) string {
	if isFile(name) {
		return "files"
	}
	before, _, _ := strings.Cut(name, "/")
	return before
}

// open reads a scenario or a trace.
func (o *options) open(file string) (bench.Workload, error) {
	src, err := input.Open(file, o.io.In)
	if err != nil {
		return bench.Workload{}, err
	}
	defer func() { _ = src.Close() }() // the file was only read
	limited, err := src.Limit(maxInput)
	if err != nil {
		return bench.Workload{}, err
	}

	in := bufio.NewReader(limited)
	if trace.Is(in) {
		recorded, err := replay.Read(file, in, "")
		if err != nil {
			return bench.Workload{}, err
		}
		if recorded.Missing > 0 {
			o.note(output.Clean(file) + " is missing " + words.Count(recorded.Missing, "generation") +
				", so some steps may combine several changes.")
		}
		summary := fmt.Sprintf("trace of group %s, generations %d to %d",
			output.Clean(recorded.Group), recorded.First, recorded.Last)
		return checked(bench.Of(file, summary, &recorded.Scenario), &recorded.Scenario)
	}

	// Anything else must be a scenario, perhaps in a Markdown code block.
	text, err := io.ReadAll(in)
	if err != nil {
		return bench.Workload{}, err
	}
	text = plaintext.Unfence(text)
	if source.IsCases(file, text) {
		return bench.Workload{}, fmt.Errorf("%s: not a trace; for cases without events, use simulate", file)
	}
	scenario, err := simulation.Read(file, bytes.NewReader(text))
	if err != nil {
		return bench.Workload{}, err
	}
	return checked(bench.Of(file, describe(scenario), scenario), scenario)
}

// describe returns the summary of a scenario.
func describe(s *simulation.Scenario) string {
	partitions := partitionlist.Total(s.Group.Topics)

	members := words.Count(len(s.Group.Members), "member")
	if hosts := slices.Compact(slices.Sorted(maps.Values(s.Hosts))); len(hosts) > 0 {
		members += " on " + words.Count(len(hosts), "host")
	}
	return fmt.Sprintf("a scenario: %s, from %s and %s in %s", words.Count(len(s.Events), "event"),
		members, words.Count(partitions, "partition"),
		words.Count(len(s.Group.Topics), "topic"))
}

// checked refuses a scenario that would take too much memory, before anything runs.
func checked(w bench.Workload, s *simulation.Scenario) (bench.Workload, error) {
	if _, err := s.Size(); err != nil {
		return w, fmt.Errorf("%s: %w", w.Name, err)
	}
	return w, nil
}

// maxInput is the maximum size of an input file, in bytes.
const maxInput = 64 << 20

// printList prints the workloads as a table or as JSON lines.
func (o *options) printList(list []bench.Workload) error {
	if o.format == output.JSON {
		for _, w := range list {
			err := output.PrintValue(o.io.Out, output.JSON, struct {
				Name    string `json:"name"`
				Summary string `json:"summary"`
				Source  string `json:"source,omitempty"`
			}{w.Name, w.Summary, w.Source})
			if err != nil {
				return err
			}
		}
		return nil
	}
	if o.format == output.Wide {
		return o.printWide(list)
	}

	// Workloads named grid/... have long, descriptive names, so their table
	// needs no summary column.
	profiles := output.Grid{Columns: []output.Column{{Title: "WORKLOAD"}, {Title: "SUMMARY", Fold: true}}}
	grid := output.Grid{Columns: []output.Column{{Title: "WORKLOAD"}}}
	for _, w := range list {
		if group(w.Name) == "grid" {
			grid.Row(output.Cell{Text: w.Name})
			continue
		}
		profiles.Row(output.Cell{Text: output.Clean(w.Name)}, output.Cell{Text: w.Summary})
	}

	var text []byte
	if len(profiles.Rows) > 0 {
		text = profiles.Append(text, o.io.TerminalFor(o.format))
	}
	if len(profiles.Rows) > 0 && len(grid.Rows) > 0 {
		text = append(text, '\n')
	}
	if len(grid.Rows) > 0 {
		text = grid.Append(text, o.io.TerminalFor(o.format))
	}
	_, err := o.io.Out.Write(text)
	return err
}

func (o *options) printWide(list []bench.Workload) error {
	g := output.Grid{Columns: []output.Column{{Title: "WORKLOAD"}, {Title: "SUMMARY"}, {Title: "SOURCE"}}}
	for _, w := range list {
		row := []output.Cell{{Text: output.Clean(w.Name)}, {Text: w.Summary}}
		if w.Source != "" {
			row = append(row, output.Cell{Text: w.Source})
		}
		g.Row(row...)
	}
	_, err := o.io.Out.Write(g.Append(nil, o.io.TerminalFor(o.format)))
	return err
}

// traits holds the flags that adapt generated workloads to a policy.
type traits bench.Traits

func (t *traits) addFlags(flags *pflag.FlagSet) {
	flags.Func("label", "give members a label, whose values they take in turn: `KEY=VALUE`,VALUE,...", t.addLabel)
	flags.Func("racks", "spread members and partitions over the racks with these `NAMES`", t.addRacks)
	flags.Func("topics", "use these topics: `TOPIC=N`,... where N is the partition count", t.addTopics)
}

func (t *traits) addLabel(text string) error {
	key, values, _ := strings.Cut(text, "=")
	key = strings.TrimSpace(key)
	switch {
	case key == "" || strings.Trim(values, ", ") == "":
		return fmt.Errorf("%q is not KEY=VALUE,..., such as tier=gold,trial", text)
	case strings.Contains(values, "="):
		return fmt.Errorf("%q: repeat --label for each key", text)
	case t.Labels[key] != nil:
		return fmt.Errorf("label %s is given twice; list its values in one flag", key)
	}
	if t.Labels == nil {
		t.Labels = map[string][]string{}
	}
	for value := range strings.SplitSeq(values, ",") {
		t.Labels[key] = append(t.Labels[key], strings.TrimSpace(value))
	}
	return nil
}

func (t *traits) addRacks(text string) error {
	if strings.Trim(text, "0123456789") == "" || strings.Contains(text, "=") {
		return fmt.Errorf("%q: give the racks' names, such as a,b,c", text)
	}
	racks, err := source.List(text)
	t.Racks = append(t.Racks, racks...)
	return err
}

func (t *traits) addTopics(text string) error {
	topics, err := source.Topics(text)
	for _, topic := range topics {
		if slices.ContainsFunc(t.Topics, func(other strategy.Topic) bool { return other.Name == topic.Name }) {
			return fmt.Errorf("topic %s is listed twice", topic.Name)
		}
	}
	t.Topics = append(t.Topics, topics...)
	return err
}

// apply returns the workloads with the traits.
func (t *traits) apply(workloads []bench.Workload) ([]bench.Workload, error) {
	if len(t.Labels)+len(t.Racks)+len(t.Topics) == 0 {
		return workloads, nil
	}
	var list []bench.Workload
	for _, w := range workloads {
		if isFile(w.Name) {
			return nil, cmdutil.Usage("--label, --racks and --topics cannot be used with %s, which has its own group",
				w.Name)
		}
		adapted, err := w.With(bench.Traits(*t))
		if err != nil {
			return nil, cmdutil.Usage("%w; choose other workloads with --workload", err)
		}
		list = append(list, adapted)
	}
	return list, nil
}
