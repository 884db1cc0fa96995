package plugin

import (
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategy"
)

// Serve is a plugin's entire main function. It passes the application's calls
// to the given assignor. When the application stops the plugin or dies, Serve
// returns or exits the process. If the executable is run by hand, Serve prints
// a short explanation and exits with status 1. It panics if the assignor is
// nil.
//
// The assignor is called concurrently, as [strategy.Assignor] describes. If the
// assignor panics, the call fails and the stack is logged. The assignor's
// optional interfaces work as follows:
//
//   - The application can call [strategy.Notifier],
//     [strategy.UserDataProvider], [strategy.Constrainer], [strategy.Balancer]
//     and [Versioner].
//   - The application also sees [strategy.SignalUser] and [strategy.InputUser].
//     It asks for their names when the plugin starts, so both must always
//     return the same names.
//   - The application does not see [strategy.UnitProvider], but the plugin logs
//     a warning if an assignment splits a unit. State the units as constraints,
//     or wrap the assignor in [strategy.Cooperative] before serving it.
//   - The application does not see [strategy.Versioned], and the plugin logs a
//     warning if the assignor implements it. A change of the assignor's policy
//     starts no rebalance, and so applies only at the next one.
//   - An [io.Closer] is closed at shutdown, and has 300 ms to return.
//
// The plugin ignores SIGTERM and Ctrl-C. Those signals often reach the
// application too, and the application needs the plugin until it has handed its
// partitions over to other members.
//
// Serve replaces slog's default logger, so that log records reach the
// application's log with their level. The application also logs the plugin's
// standard output and standard error, line by line.
//
// Unless GOGC is set, Serve makes garbage collections less frequent, by letting
// up to 32 MiB more garbage accumulate between them.
func Serve(assignor strategy.Assignor) { server.Serve(assignor) }

// Versioner is an optional interface through which a served assignor reports a
// human-readable version, such as "1.4.0". The default is the main module's
// version from the build information, or "0.0.0" if there is none.
type Versioner interface{ Version() string }
