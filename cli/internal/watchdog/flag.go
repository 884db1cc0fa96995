package watchdog

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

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
