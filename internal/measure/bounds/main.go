//go:build linux

// Command bounds runs each feature through each interface, on a usual group and
// on one of ten times that size. It prints the rows that fail, or that take
// more CPU time or memory than their job should. See
// internal/measure/README.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"text/tabwriter"
	"time"
)

type options struct {
	seed     uint64
	sizes    []size
	selected func(name string) bool
	dir      string // receives the programs and the inputs
	progress io.Writer
}

func main() {
	runAsChild()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	seed := flag.Uint64("seed", 1, "the seed of all inputs")
	only := flag.String("run", "", "run only the rows whose name matches `REGEXP`")
	skip := flag.String("skip", "^$", "leave out the rows whose name matches `REGEXP`")
	all := flag.Bool("all", false, "also print the rows that are within their bounds")
	keep := flag.String("keep", "", "keep the programs and inputs in `DIR`, and print each command")
	flag.Parse()

	include, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	exclude, err := regexp.Compile(*skip)
	if err != nil {
		return fmt.Errorf("-skip: %w", err)
	}
	o := options{seed: *seed, sizes: []size{usual, tenfold}, progress: os.Stderr}
	o.selected = func(name string) bool { return include.MatchString(name) && !exclude.MatchString(name) }

	if *keep != "" {
		o.dir, err = filepath.Abs(*keep)
	} else {
		o.progress = io.Discard
		o.dir, err = os.MkdirTemp("", "assignkit-bounds-")
		defer func() { _ = os.RemoveAll(o.dir) }()
	}
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	results, err := measureAll(ctx, o)
	if len(results) == 0 {
		return errors.Join(err, errors.New("no row ran"))
	}
	return errors.Join(err, report(os.Stdout, results, *all))
}

// measureAll runs the selected rows, one at a time. If it cannot prepare a row,
// it returns the results so far with the error.
func measureAll(ctx context.Context, o options) ([]result, error) {
	built, err := newPrograms(ctx, o.dir)
	if err != nil {
		return nil, err
	}
	rows, err := allRows(built.root)
	if err != nil {
		return nil, err
	}

	fixtures := map[string]*fixture{}
	defer func() {
		for _, f := range fixtures {
			f.close()
		}
	}()

	var results []result
	for _, size := range o.sizes {
		for _, r := range rows {
			name := r.name + "/" + size.name
			if !o.selected(name) || r.job == refusal && size == usual {
				continue
			}

			d := r.shape.dimensions(size, r.policy.pairwise)
			dir := filepath.Join(o.dir, fmt.Sprintf("%s-%dx%d", r.shape.name, d.members, d.partitions))
			if fixtures[dir] == nil {
				created, err := newFixture(ctx, dir, o.seed, r.shape, d)
				if err != nil {
					return results, fmt.Errorf("creating the group of %s: %w", name, err)
				}
				fixtures[dir] = created
			}

			bound := r.job.bound(size)
			used, err := r.measure(ctx, built, fixtures[dir], bound)
			if err != nil {
				return results, fmt.Errorf("%s: %w", name, err)
			}
			fmt.Fprintf(o.progress, "%s: %s\n", name, used.command)
			results = append(results, result{name: name, group: d, bound: bound, usage: used, problem: r.check(used)})
		}
	}
	return results, nil
}

// memoryBound is the number of bytes that a row may use, beside what it prints.
const memoryBound = 500e6

// A result is what one row cost at one size.
type result struct {
	*usage
	name    string
	group   dimensions
	bound   time.Duration
	problem string // why the run did not end as expected, or ""
}

// share returns the larger of the shares that the row used of its two bounds.
func (r result) share() float64 {
	return max(r.CPU.Seconds()/r.bound.Seconds(), float64(r.Memory)/(memoryBound+float64(r.stdout.total)))
}

var stopped = regexp.MustCompile(`"stopped":"[a-z]+`)

// remark returns the row's problem. Otherwise it says if a limit on work ended
// the search, which a short time would hide.
func (r result) remark() string {
	if r.problem == "" && stopped.Match(r.stdout.head) {
		return "a limit on work decided the result"
	}
	return r.problem
}

// report prints the rows that failed or are past a bound, or else all rows, the
// worst first. It returns an error if there are rows of the former kind.
func report(out io.Writer, results []result, all bool) error {
	slices.SortStableFunc(results, func(a, b result) int { return cmp.Compare(b.share(), a.share()) })

	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ROW\tGROUP\tCPU\tBOUND\tMEMORY\tPRINTED\tOF BOUND\t")
	bad := 0
	for _, r := range results {
		if r.problem != "" || r.share() > 1 {
			bad++
		} else if !all {
			continue
		}
		fmt.Fprintf(table, "%s\t%d x %d\t%.2f s\t%g s\t%d MB\t%d MB\t%.0f%%\t%s\n",
			r.name, r.group.members, r.group.partitions, r.CPU.Seconds(), r.bound.Seconds(),
			r.Memory/1e6, r.stdout.total/1e6, 100*r.share(), r.remark())
	}
	if err := table.Flush(); err != nil {
		return err
	}

	if bad > 0 {
		return fmt.Errorf("%d of %d rows failed or are past a bound", bad, len(results))
	}
	_, err := fmt.Fprintf(out, "all %d rows are within their bounds\n", len(results))
	return err
}
