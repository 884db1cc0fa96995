package bench

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/watchdog"
	"github.com/assignkit/assignkit/strategy"
)

// groupFlags holds the flags of simulate that give the user's own group.
type groupFlags struct {
	source.Options
	describing []*pflag.Flag
	connecting []*pflag.Flag
}

// groupHelp replaces help that names flags which only simulate has.
var groupHelp = map[string]string{
	"members": "play the workloads on these members and --topics: a number, or their `NAMES`, with properties as " +
		"in a,rack=x,b,capacity=2",
	"group":   "the `NAME` of the group, for --brokers, or if --import has several groups",
	"weights": "with --brokers or --import: weight partitions by `lag|none` (default: count partitions)",
}

// addFlags registers the flags that select or describe the group. --topics is
// one of the [traits], and a trace to replay is a workload file.
func (f *groupFlags) addFlags(cmd *cobra.Command) {
	for _, flag := range flagsOf(f.AddGroupFlags) {
		if flag.Name == "topics" || flag.Name == "trace" {
			continue
		}
		if help, ok := groupHelp[flag.Name]; ok {
			flag.Usage = help
		}
		cmd.Flags().AddFlag(flag)
		f.describing = append(f.describing, flag)
	}
}

// addClusterFlags registers the connection flags.
func (f *groupFlags) addClusterFlags(cmd *cobra.Command) {
	f.connecting = flagsOf(f.AddClusterFlags)
	for _, flag := range f.connecting {
		cmd.Flags().AddFlag(flag)
	}

	// This one also limits the strategies, so it needs no cluster.
	f.connecting = slices.DeleteFunc(f.connecting, func(flag *pflag.Flag) bool { return flag.Name == watchdog.Flag })
}

// flagsOf returns the flags that a function registers, in its order.
func flagsOf(register func(*cobra.Command)) (list []*pflag.Flag) {
	scratch := &cobra.Command{}
	scratch.Flags().SortFlags = false
	register(scratch)

	scratch.Flags().VisitAll(func(flag *pflag.Flag) { list = append(list, flag) })
	return list
}

// firstGiven returns the name of the first flag that is set, or "".
func firstGiven(flags []*pflag.Flag) string {
	for _, flag := range flags {
		if flag.Changed {
			return flag.Name
		}
	}
	return ""
}

// given reports whether the command line has any of the flags. The environment
// alone gives no group.
func (f *groupFlags) given() bool { return firstGiven(f.describing)+firstGiven(f.connecting) != "" }

// check rejects conflicting flags. Its own checks come first, because the
// errors of [source.Options.Check] suggest events or files, which bench does
// not take with a group.
func (f *groupFlags) check(cmd *cobra.Command, wanted *traits) error {
	if !f.given() {
		return nil
	}
	f.Take(cmd, nil)
	f.Topics = wanted.Topics

	origin := "" // the flag that gives a real group
	switch {
	case f.Import != "":
		origin = "--import"
	case f.FromCluster():
		origin = "--brokers"
	}

	connection := firstGiven(f.connecting)
	switch {
	case f.Empty != "":
		return cmdutil.Usage("--%s is empty", f.Empty)
	case origin != "" && (f.Topics != nil || f.Members != nil):
		return cmdutil.Usage("--topics and --members cannot be used with %s; give only one group", origin)
	case origin != "" && len(wanted.Labels)+len(wanted.Racks) > 0:
		return cmdutil.Usage("--label and --racks cannot be used with %s, whose members keep their own; "+
			"--member-table adds labels", origin)
	case wanted.Labels[f.HostLabel] != nil:
		return cmdutil.Usage("--label and --host-label give members the same label; use only one of them")
	case connection != "" && !f.FromCluster():
		return cmdutil.Usage("--%s requires --brokers and --group", connection)
	case origin == "" && (f.Group != "" || f.Weights != "" || f.Subscriptions != ""):
		return cmdutil.Usage("--group, --subscriptions and --weights require --brokers or --import")
	case origin == "" && f.Members == nil && !f.Static:
		return cmdutil.Usage("--%s requires --members, --import or --brokers", firstGiven(f.describing))
	}

	if err := checkTraits(wanted, f.Members); err != nil {
		return err
	}
	return f.Check()
}

// checkTraits refuses traits that would overwrite a property in --members.
func checkTraits(t *traits, members []strategy.Member) error {
	for _, m := range members {
		if m.Rack != "" && len(t.Racks) > 0 && !slices.Contains(t.Racks, m.Rack) {
			return cmdutil.Usage("--racks lacks rack %q, which --members gives to %s", m.Rack, m.ID)
		}
		for key := range m.Labels {
			if t.Labels[key] != nil {
				return cmdutil.Usage("--label and --members give %s the same label; use only one of them", m.ID)
			}
		}
	}
	return nil
}
