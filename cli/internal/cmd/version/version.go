// Package version implements the version command.
package version

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// module is assignkit's module path. The build info may list it as the main
// module or as a dependency.
const module = "github.com/assignkit/assignkit"

// info is the command's JSON output.
type info struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Text returns the one-line version string that --version prints.
func Text() string {
	i := read()
	return fmt.Sprintf("%s (%s, %s)", i.Version, i.Go, i.Platform)
}

func read() info {
	i := info{Version: "devel", Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return i
	}
	for _, m := range append(build.Deps, &build.Main) {
		if m.Path == module && m.Version != "" && m.Version != "(devel)" {
			i.Version = m.Version
		}
	}
	return i
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:               "version",
		Short:             "Print the version and build information",
		Example:           "  assignctl version\n  assignctl version -o json",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(*cobra.Command, []string) error {
			if format == output.Table || format == output.Wide {
				_, err := fmt.Fprintf(io.Out, "%s %s\n", io.Name, Text())
				return err
			}
			doc, err := json.Marshal(read())
			if err != nil {
				return err
			}
			return output.Print(io.Out, format, doc)
		},
	}
	output.AddFlag(cmd, &format, output.Table, output.Wide, output.JSON, output.YAML)
	return cmd
}
