// Package output has the formatting that all commands share: output formats,
// tables that fit a terminal, legends, shortened names, partition lists and
// YAML.
package output

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A Format is an output format, as selected with -o.
type Format string

// The output formats. Some commands support only a subset.
const (
	Table Format = "table" // a table that fits the terminal's width
	Wide  Format = "wide"  // a table with all columns and no shortened values
	JSON  Format = "json"
	YAML  Format = "yaml"
)

// AddFlag adds the -o flag to cmd. The flag accepts the given formats, and
// defaults to the first.
func AddFlag(cmd *cobra.Command, target *Format, formats ...Format) {
	*target = formats[0]
	flag := &formatValue{target: target, formats: formats, cmd: cmd}
	cmd.Flags().VarP(flag, "output", "o", "`FORMAT`: "+flag.list())
	_ = cmd.RegisterFlagCompletionFunc("output", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		names := make([]string, len(formats))
		for i, f := range formats {
			names[i] = string(f)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	})
}

// formatValue implements pflag.Value for the -o flag.
type formatValue struct {
	target  *Format
	formats []Format
	cmd     *cobra.Command
}

func (v *formatValue) String() string {
	if v.target == nil {
		return ""
	}
	return string(*v.target)
}

func (v *formatValue) Type() string { return "format" }

func (v *formatValue) Set(s string) error {
	if s == "html" && v.cmd.Flags().Lookup("html") != nil {
		return fmt.Errorf("must be one of %s; for an HTML report, use --html FILE", v.list())
	}
	if !slices.Contains(v.formats, Format(s)) {
		return fmt.Errorf("must be one of %s", v.list())
	}
	*v.target = Format(s)
	return nil
}

func (v *formatValue) list() string {
	names := make([]string, len(v.formats))
	for i, f := range v.formats {
		names[i] = string(f)
	}
	return strings.Join(names, ", ")
}
