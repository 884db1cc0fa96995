package plugin

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	host "github.com/assignkit/assignkit/plugin"
)

// addTimeouts adds the flags of the commands that start a plugin.
func addTimeouts(flags *pflag.FlagSet, start, call *time.Duration) {
	flags.DurationVar(call, "timeout", 5*time.Second, "time limit for each call to the plugin")
	flags.DurationVar(start, "start-timeout", 5*time.Second, "time limit for starting the plugin")
}

func checkTimeouts(start, call time.Duration) error {
	switch {
	case call <= 0:
		return cmdutil.Usage("--timeout %v: must be positive", call)
	case start <= 0:
		return cmdutil.Usage("--start-timeout %v: must be positive", start)
	}
	return nil
}

func startTimedOut(err error) bool {
	return errors.Is(err, host.ErrStart) && errors.Is(err, context.DeadlineExceeded)
}
