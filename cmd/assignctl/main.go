// Command assignctl previews the assignments that a partition assignor would
// make. Run it without arguments to see its commands.
package main

import (
	"context"
	"os"

	"github.com/assignkit/assignkit/cli"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

func main() { os.Exit(cli.Main(context.Background(), os.Args[1:], cli.OS())) }
