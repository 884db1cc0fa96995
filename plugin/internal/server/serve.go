// Package server is the plugin's side of the protocol: it serves an assignor
// over gRPC until the application stops the plugin or dies.
package server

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

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// closeTime limits how long an assignor's Close may take at shutdown.
const closeTime = 300 * time.Millisecond

// Serve is plugin.Serve, whose comment has the rules.
func Serve(assignor strategy.Assignor) {
	if assignor == nil {
		panic("plugin: Serve: no assignor")
	}
	if os.Getenv(wire.Handshake.MagicCookieKey) != wire.Handshake.MagicCookieValue {
		fmt.Fprintf(os.Stderr, "%[1]s is an assignor plugin (%[2]s) and must be started by an application. "+
			"To use it, lock it:\n  assignctl plugin lock %[1]s\n",
			filepath.Base(os.Args[0]), assignor.Name())
		os.Exit(1)
	}

	stdout, stderr := os.Stdout, os.Stderr
	slog.SetDefault(slog.New(logs.NewHandler(os.Stderr)))

	// Discard SIGTERM through a channel that nobody reads, because children
	// would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	collectLate()
	go exitWithHost(os.Stdin, assignor)

	served := &grpcPlugin{assignor: assignor, began: func() {
		// Restore the original stdout and stderr, because go-plugin's pipes
		// lose the last output before a crash.
		os.Stdout, os.Stderr = stdout, stderr
	}}
	goplugin.Serve(&goplugin.ServeConfig{
		HandshakeConfig:  wire.Handshake,
		VersionedPlugins: wire.PluginSets(served),
		GRPCServer:       func(o []grpc.ServerOption) *grpc.Server { return grpc.NewServer(serverOptions(o)...) },
		Logger:           hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: os.Stderr, JSONFormat: true}),
	})
}

// Register registers an assignor's services. They call began before their first
// response.
func Register(registrar grpc.ServiceRegistrar, assignor strategy.Assignor, began func()) {
	pluginproto.RegisterAssignorServiceServer(registrar, newService(assignor, began))
	pluginproto.RegisterPolicyServiceServer(registrar, policyService{assignor: assignor})
}

// grpcPlugin adapts an assignor to go-plugin.
type grpcPlugin struct {
	wire.Plugin
	assignor strategy.Assignor
	began    func()
}

func (p *grpcPlugin) GRPCServer(_ *goplugin.GRPCBroker, s *grpc.Server) error {
	Register(s, p.assignor, p.began)
	return nil
}

// exitWithHost exits when standard input closes, which means that the
// application has stopped the plugin or died.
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
		defer guard.Recover(&err)
		err = strategy.Close(assignor)
	}()

	select {
	case <-closed:
	case <-time.After(closeTime):
		slog.Warn("the assignor did not close in time", "time", closeTime)
	}
	os.Exit(0)
}
