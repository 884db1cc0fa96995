package plugin

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	hclog "github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/assignkit/assignkit/strategy"
)

// closeTime limits how long an assignor's Close may take at shutdown.
const closeTime = 300 * time.Millisecond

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
func Serve(assignor strategy.Assignor) {
	if assignor == nil {
		panic("plugin: Serve: no assignor")
	}
	if os.Getenv(handshake.MagicCookieKey) != handshake.MagicCookieValue {
		fmt.Fprintf(os.Stderr, "%[1]s is an assignor plugin (%[2]s) and must be started by a host. To use it, lock "+
			"it:\n  assignctl plugin lock %[1]s\n",
			filepath.Base(os.Args[0]), assignor.Name())
		os.Exit(1)
	}

	stdout, stderr := os.Stdout, os.Stderr
	slog.SetDefault(slog.New(newLogHandler(os.Stderr)))

	// Discard SIGTERM through a channel that nobody reads, because children
	// would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	collectLate()
	go exitWithHost(os.Stdin, assignor)

	goplugin.Serve(&goplugin.ServeConfig{
		HandshakeConfig: handshake,
		VersionedPlugins: pluginSets(&grpcPlugin{served: assignor, began: func() {
			// Restore the original stdout and stderr, because go-plugin's pipes
			// lose the last output before a crash.
			os.Stdout, os.Stderr = stdout, stderr
		}}),
		GRPCServer: func(o []grpc.ServerOption) *grpc.Server { return grpc.NewServer(serverOptions(o)...) },
		Logger:     hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: os.Stderr, JSONFormat: true}),
	})
}

// exitWithHost exits when standard input closes, which means that the host has
// stopped the plugin or died.
func exitWithHost(stdin io.Reader, assignor strategy.Assignor) {
	_, _ = io.Copy(io.Discard, stdin)

	// The process must exit even if the assignor's Close hangs or panics.
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		var err error
		defer func() {
			if err != nil {
				slog.Error("closing the assignor failed", "error", err)
			}
		}()
		defer strategy.Recover(&err)
		err = strategy.Close(assignor)
	}()

	select {
	case <-closed:
	case <-time.After(closeTime):
		slog.Warn("the assignor did not close in time", "time", closeTime)
	}
	os.Exit(0)
}
