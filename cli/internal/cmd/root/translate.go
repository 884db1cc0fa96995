package root

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

// traitFlags are the flags of bench that give members their properties, in both
// likely spellings.
var traitFlags = []string{"--label", "--labels", "--rack", "--racks"}

// translateFlag recognizes a flag of simulate that was given to bench, or the
// reverse. It returns advice and the arguments that do the job, or nil ones.
func translateFlag(cmd *cobra.Command, flag string, args []string) (advice string, translated []string) {
	switch {
	case cmd.Name() == "bench" && slices.Contains(source.EventFlags(), flag):
		return "each workload has its own events; to compare strategies on yours, run", asSimulate(args)
	case cmd.Flags().Lookup("set") != nil && slices.Contains(traitFlags, flag):
		advice, translated = withoutTraits(args)
		if strings.HasPrefix(flag, "--rack") {
			advice = "the racks of partitions need a scenario file; " + advice
		}
	}
	return advice, translated
}

// asSimulate turns a command line of bench into one of simulate. Examples stand
// in for what it lacks.
func asSimulate(args []string) []string {
	shared := []string{"--members", "--topics", "--strategy", "-s", "--assert"}
	flags, _ := cmdutil.CutFlags(args, slices.Concat(shared, traitFlags, source.EventFlags())...)
	line := []string{"simulate"}
	for _, f := range flags {
		if f.Value != "" {
			line = append(line, f.Name, f.Value)
		}
	}
	addUnless := func(name, value string, others ...string) {
		given, _ := cmdutil.CutFlags(line, append(others, name)...)
		if given == nil {
			line = append(line, name, value)
		}
	}
	addUnless("--topics", "orders=12")
	addUnless("--members", "3")
	addUnless("--join", "1", source.EventFlags()...)
	addUnless("--strategy", "sticky,range-even,roundrobin", "-s")
	_, line = withoutTraits(line)
	return line
}

// withoutTraits turns the traitFlags into properties of members.
func withoutTraits(args []string) (advice string, translated []string) {
	traits, args := cmdutil.CutFlags(args, traitFlags...)
	if traits == nil {
		return "", args
	}
	members, rest := cmdutil.CutFlags(args, "--members")
	names := memberNames(members)
	if names == nil {
		return "use --set for each value, with a member's name or a pattern in place of *",
			append(args, "--set", "*:"+properties(traits, 0))
	}
	for i := range names {
		names[i] += "," + properties(traits, i)
	}
	return "a member's properties follow its name", append(rest, "--members", strings.Join(names, ","))
}

// memberNames returns the names that --members gives, or nil if they have
// properties or are too many to show.
func memberNames(flags []cmdutil.Flag) (names []string) {
	const maxShown = 20
	if len(flags) != 1 || flags[0].Value == "" || strings.Contains(flags[0].Value, "=") {
		return nil
	}
	count, err := strconv.Atoi(flags[0].Value)
	if err != nil {
		return strings.Split(flags[0].Value, ",")
	}
	if count > maxShown {
		return nil
	}
	for _, m := range simulation.NewMembers(nil, count) {
		names = append(names, m.ID)
	}
	return names
}

// properties returns a member's properties. As in bench, members take the
// values in turn.
func properties(traits []cmdutil.Flag, member int) string {
	var list []string
	for _, f := range traits {
		key, text := "rack", f.Value
		if strings.HasPrefix(f.Name, "--label") {
			key, text, _ = strings.Cut(f.Value, "=")
			key = "label." + cmp.Or(key, "KEY")
		}
		values := strings.Split(cmp.Or(text, "VALUE"), ",")
		list = append(list, key+"="+values[member%len(values)])
	}
	return strings.Join(list, ",")
}
