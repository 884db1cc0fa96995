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

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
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
func isFile(name string) bool {
	extensions := []string{".yaml", ".yml", ".json", ".jsonl", ".gz", ".txt"}
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(name)))
}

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
	partitions := 0
	for i := range s.Group.Topics {
		partitions += int(s.Group.Topics[i].Partitions)
	}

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
