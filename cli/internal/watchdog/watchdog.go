// Package watchdog says which strategy a preview waits for, and ends the
// command if a call of that strategy does not return.
package watchdog

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/guard"
)

const (
	noticeAfter = 4 * time.Second
	// minLimit is well above the live limit, as a preview may have a larger
	// group or a slower machine. --timeout cannot lower it, because a short one
	// is meant for brokers.
	minLimit = time.Minute
)

// A StuckError says that a call of a strategy has exceeded its limit.
type StuckError struct{ wait guard.Wait }

func (e *StuckError) Error() string {
	return fmt.Sprintf("%s did not return within %v; by default, saramawrap waits 5s and the consumer 10s. "+
		"If it is only slow, raise --timeout", describe(e.wait), e.wait.Duration)
}

func describe(wait guard.Wait) string {
	text := "strategy " + wait.Strategy + ": "
	if wait.Place != "" {
		text += wait.Place + ": "
	}
	return output.Clean(text + wait.Method)
}

// A watchdog watches the calls of one command.
type watchdog struct {
	io      *iostreams.Streams
	timeout time.Duration // the value of --timeout, or 0

	mu      sync.Mutex
	noticed map[string]bool // by strategy
}

// Attach watches the strategies that a command previews, and returns the
// command.
func Attach(cmd *cobra.Command, io *iostreams.Streams) *cobra.Command {
	w := &watchdog{io: io, noticed: map[string]bool{}}
	addFlag(cmd, &w.timeout)

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		watched := guard.WithWatcher(cmd.Context(), w.check)
		cmd.SetContext(watched)
		return run(cmd, args)
	}
	return cmd
}

// check acts on a call that has not returned yet.
func (w *watchdog) check(wait guard.Wait) {
	w.mu.Lock()
	defer w.mu.Unlock()

	// A plugin has its own limit, which its specification can raise.
	limited := !strings.HasPrefix(wait.Strategy, "plugin:")
	switch {
	case limited && wait.Duration >= max(minLimit, w.timeout):
		// An error of the call would not do: probes take one as a result, and
		// would wait again.
		w.io.Abort(&StuckError{wait: wait})
	case wait.Duration >= noticeAfter && !w.noticed[wait.Strategy]:
		w.noticed[wait.Strategy] = true
		w.notice(wait)
	}
}

func (w *watchdog) notice(wait guard.Wait) {
	start := ""
	if w.io.ErrTerminal {
		start = "\r\x1b[K" // erase any progress line
	}
	fmt.Fprintf(w.io.Err, "%s%s: waiting for %s has run for %v\n", start, w.io.Name, describe(wait), wait.Duration)
}

// Flag names the flag that raises the limit.
const Flag = "timeout"

// addFlag adds --timeout to a command. If the command has that flag for its
// brokers, the flag serves both.
func addFlag(cmd *cobra.Command, timeout *time.Duration) {
	value := &timeoutValue{timeout: timeout}
	flag := cmd.Flags().Lookup(Flag)
	if flag == nil {
		cmd.Flags().Var(value, Flag, "raise the limit of 1m for each call of a strategy to `DURATION`")
		_ = cmd.RegisterFlagCompletionFunc(Flag, cobra.NoFileCompletions)
		return
	}

	value.brokers = flag.Value
	flag.Value = value
	flag.Usage += "; above 1m, also for each call of a strategy"
}

// A timeoutValue is the value of --timeout.
type timeoutValue struct {
	timeout *time.Duration
	brokers pflag.Value // nil if the command connects to none
}

func (v *timeoutValue) String() string { return "" }
func (v *timeoutValue) Type() string   { return "duration" }

func (v *timeoutValue) Set(text string) error {
	if v.brokers != nil {
		err := v.brokers.Set(text)
		if err != nil {
			return err
		}
	}

	timeout, err := time.ParseDuration(text)
	if err != nil || v.brokers == nil && timeout < minLimit {
		return errors.New("must be a duration of at least 1m, such as 10m")
	}
	*v.timeout = timeout
	return nil
}
