// Command kubernetes runs the manifests of the manual under Kubernetes'
// own controllers, with a real broker, and checks deploys against limits. The
// kubelet is a stand-in that runs pods as local processes. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
)

const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

type options struct {
	controls bool
	keep     string
	parallel int
	seed     uint64
}

func main() {
	// Pods run this executable too.
	settings := os.Getenv(app.Variable)
	if settings != "" {
		err := app.Run(settings, os.Args[1:])
		os.Exit(exitCode(err, os.Stderr))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	code := command(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	flags := o.flags(stderr)
	err := flags.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		return exitUsage
	case flags.NArg() == 0:
		flags.Usage()
		return exitUsage
	case o.parallel < 1:
		fmt.Fprintf(stderr, "-parallel is %d; it must be 1 or more\n", o.parallel)
		return exitUsage
	}
	setups, err := plan(flags.Args(), o.controls)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitUsage
	}
	results, err := runAll(ctx, o, setups, stderr)
	judge(results)
	printErr := printResults(stdout, results)
	return exitCode(errors.Join(err, printErr, failures(results)), stderr)
}

func (o *options) flags(output io.Writer) *flag.FlagSet {
	flags := flag.NewFlagSet("kubernetes", flag.ContinueOnError)
	flags.SetOutput(output)
	flags.Usage = func() {
		fmt.Fprintln(output, "usage: go run ./internal/measure/kubernetes [flags] all | SCENARIO[/CONTROL]...")
		flags.PrintDefaults()
	}
	flags.BoolVar(&o.controls, "controls", true, "run all controls, and not only those that a limit needs")
	flags.StringVar(&o.keep, "keep", "", "keep timelines, journals and logs below this `directory`")
	flags.IntVar(&o.parallel, "parallel", 8, "how many experiments run side by side")
	flags.Uint64Var(&o.seed, "seed", 1, "the seed for the pods' start-up times")
	return flags
}

func exitCode(err error, stderr io.Writer) int {
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitFailed
	}
	return exitOK
}
