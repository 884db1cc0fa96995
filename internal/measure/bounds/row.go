//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/pipe"
)

// A job decides how much CPU time a row may take.
type job int

const (
	rebalance job = iota
	series        // a deploy, a comparison or a replay
	refusal       // of input past a limit; it has no usual size
)

func (j job) bound(s size) time.Duration {
	switch {
	case j == refusal:
		return 3 * time.Second
	case j == series && s == usual:
		return 5 * time.Second
	case j == series:
		return 10 * time.Second
	case s == usual:
		return 500 * time.Millisecond
	}
	return 2500 * time.Millisecond
}

// A row is a command with its expected outcome.
type row struct {
	name   string
	job    job
	policy policy
	shape  shape

	// command has the arguments of assignctl, unless it begins with "java". It
	// may have 'quotes', the names of [inputs], <INPUT for standard input, and
	// the variables of [row.prepare].
	command string

	exit   int    // the exit code; a refusal may have any above 0
	want   string // a regular expression for standard output or standard error
	served bool   // standard output has the messages of package pipe
}

// measure runs the row. It leaves out the start of a plugin, which a host pays
// once and not in each rebalance.
func (r row) measure(ctx context.Context, built *programs, f *fixture, bound time.Duration) (*usage, error) {
	c, err := r.prepare(ctx, built, f)
	if err != nil {
		return nil, err
	}
	used, err := c.measure(ctx, bound)
	if err != nil || !strings.HasPrefix(r.policy.name, "plugin:") {
		return used, err
	}

	c, err = row{policy: r.policy, command: "assign -s $spec least.json"}.prepare(ctx, built, f)
	if err != nil {
		return nil, err
	}
	start, err := c.measure(ctx, bound)
	if err != nil {
		return nil, err
	}
	used.CPU = max(0, used.CPU-start.CPU)
	return used, nil
}

var word = regexp.MustCompile(`'[^']*'|\S+`)

// prepare builds the programs and writes the files that the row needs.
func (r row) prepare(ctx context.Context, built *programs, f *fixture) (command, error) {
	program, spec, err := r.policy.resolve(ctx, built)
	if err != nil {
		return command{}, err
	}

	members := len(f.group.Members)
	constant := func(value string) func() (string, error) { return func() (string, error) { return value, nil } }
	variables := map[string]func() (string, error){
		"assignctl": constant(program),
		"spec":      constant(spec),
		"topics":    constant(f.topics()),
		"members":   constant(strconv.Itoa(members)),
		"sizes":     constant(fmt.Sprintf("%d..%d", members, members+19)),
		"self":      os.Executable,
		"classpath": func() (string, error) { return built.classPath(ctx) },
		"broker":    func() (string, error) { return f.broker(ctx) },
		"classic":   func() (string, error) { return f.stored(ctx, "classic") },
		"names":     func() (string, error) { return f.stored(ctx, "names") },
		"pattern":   func() (string, error) { return f.stored(ctx, "pattern") },
	}
	expand := func(name string) string {
		value, cause := variables[name]()
		err = errors.Join(err, cause)
		return value
	}

	c := command{dir: f.dir}
	if !strings.HasPrefix(r.command, "java ") {
		c.args = []string{program}
	}
	for _, arg := range word.FindAllString(r.command, -1) {
		arg, redirected := strings.CutPrefix(strings.Trim(arg, "'"), "<")
		if err := f.write(ctx, arg); err != nil {
			return c, err
		}
		if redirected {
			c.stdin = arg
		} else {
			c.args = append(c.args, os.Expand(arg, expand))
		}
	}
	return c, err
}

// failure matches the warning of a host that carries on without its strategy.
var failure = regexp.MustCompile(`.*\bfailed\b.*`)

// check says how a run differs from the expected outcome, or returns "".
func (r row) check(used *usage) string {
	said, _, _ := strings.Cut(cmp.Or(string(used.stderr.head), string(used.stdout.head)), "\n")
	want := regexp.MustCompile(r.want)
	switch {
	case used.cutOff:
		return "cut off"
	case r.job == refusal && used.Exit <= 0, r.job != refusal && used.Exit != r.exit:
		return fmt.Sprintf("exit code %d: %.200s", used.Exit, said)
	case !want.Match(used.stdout.head) && !want.Match(used.stderr.head):
		return fmt.Sprintf("the output lacks %q: %.200s", r.want, said)
	case r.job != refusal && failure.Match(used.stderr.head):
		return fmt.Sprintf("%.200s", failure.Find(used.stderr.head))
	case r.served:
		if err := checkResponse(used.stdout.head); err != nil {
			return err.Error()
		}
	}
	return ""
}

// checkResponse checks that the strategy itself made the assignment that
// "assignctl serve" has printed.
func checkResponse(output []byte) error {
	in := bytes.NewReader(output)
	if _, err := pipe.Read(in); err != nil {
		return fmt.Errorf("reading the greeting: %w", err)
	}
	body, err := pipe.Read(in)
	if err != nil {
		return fmt.Errorf("reading the response: %w", err)
	}

	// The decoder needs the request only to bound the topics' indexes.
	response, err := pipe.DecodeResponse(body, &pipe.Request{Topics: make([]pipe.Topic, tenfold.plain.topics)})
	if err == nil && (response.Error != "" || response.Degraded) {
		return fmt.Errorf("the strategy failed: %s%s", response.Error, response.Warning)
	}
	return err
}
