package bench

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// noArguments rejects positional arguments, and shows the command with flags in
// their place.
func (o *options) noArguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	const problem = "unexpected argument %q; select workloads with --workload and strategies with --strategy"
	line := slices.DeleteFunc(slices.Clone(o.io.Args), func(arg string) bool { return arg == "--" })
	left := len(args)
	for i := len(line) - 1; i >= 0 && left > 0; i-- {
		if line[i] != args[left-1] {
			continue
		}
		flag := o.flagFor(line[i])
		if flag == nil {
			break
		}
		line = slices.Replace(line, i, i+1, flag...)
		left--
	}
	if left > 0 {
		return cmdutil.Usage(problem+", and separate several with commas", args[0])
	}
	return cmdutil.Usage(problem+":%s", args[0], o.io.Suggest(line...))
}

// flagFor returns the flag and value that an argument stands for, or nil.
func (o *options) flagFor(arg string) []string {
	first, _, _ := strings.Cut(arg, ",")
	name, _, _ := strings.Cut(first, "?")
	name, _, _ = strings.Cut(name, ":")
	_, registered := strategy.Lookup(name)
	_, isKafkas := specs.Ours(name)
	if registered || isKafkas {
		return []string{"--strategy", arg}
	}
	if isFile(first) {
		_, err := rules.Load(first)
		if err == nil {
			return []string{"--strategy", "rules:" + arg}
		}
		return []string{"--workload", arg}
	}
	found, _ := o.find(bench.All(), first)
	if found == nil {
		return nil
	}
	return []string{"--workload", arg}
}
