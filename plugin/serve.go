package plugin

import (
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategy"
)

// Serve is a plugin's entire main function. It passes the host's calls to the
// given assignor. When the host stops the plugin or dies, Serve returns or
// exits the process. If the executable is run by hand, Serve prints a short
// explanation and exits with status 1. It panics if the assignor is nil.
//
// The assignor is called concurrently, as [strategy.Assignor] describes. If it
// panics, the call fails and the stack is logged. Its optional interfaces work
// as follows:
//
//   - [strategy.Notifier], [strategy.UserDataProvider] and [Versioner] are
//     exposed to the host.
//   - [strategy.SignalUser] and [strategy.InputUser] are exposed too, and must
//     always return the same names.
//   - [strategy.Constrainer] and [strategy.Balancer] are exposed.
//   - [strategy.UnitProvider] is not exposed, but the plugin warns if it
//     splits a unit. State units as constraints, or wrap the assignor in
//     [strategy.Cooperative] before serving it.
//   - [strategy.Versioned] is not exposed, and the plugin warns of that. An
//     edit applies at the next rebalance.
//   - An [io.Closer] is closed at shutdown, and has 300 ms to return.
//
// The plugin ignores SIGTERM and Ctrl-C. They often reach its host too, which
// needs the plugin until it has handed its partitions over.
//
// Serve replaces slog's default logger, so log records reach the host's log
// with their level. Standard output and standard error are logged there line by
// line.
//
// Unless GOGC is set, Serve lets up to 32 MiB more garbage accumulate between
// collections.
func Serve(assignor strategy.Assignor) { server.Serve(assignor) }

// Versioner is an optional interface through which a served assignor reports a
// human-readable version, such as "1.4.0". The default is the main module's
// version from the build information, or "0.0.0" if there is none.
type Versioner interface{ Version() string }
