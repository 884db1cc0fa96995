// Package local starts processes on this machine, and finds ports for them.
package local

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
)

// Command returns a command with an empty environment, so that the user's
// settings cannot point it at another cluster. Its process is killed when ctx
// ends, or when this process dies.
func Command(ctx context.Context, path string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = []string{}
	cmd.SysProcAttr = attributes()
	return cmd
}

// These ports are below those of kafkatest and of outgoing connections, so
// neither takes one before its process listens.
const (
	firstPort = 10000
	ports     = 5000
)

var tried atomic.Int64

// FreeAddress returns a loopback address that nobody listens on. It takes the
// ports in turn, so concurrent callers get different ones.
func FreeAddress() (string, error) {
	start := int64(os.Getpid()) * 997 // keeps concurrent runs apart
	for range ports {
		port := firstPort + (start+tried.Add(1))%ports
		address := fmt.Sprintf("127.0.0.1:%d", port)
		listener, err := net.Listen("tcp", address)
		if err == nil {
			return address, listener.Close()
		}
	}
	return "", fmt.Errorf("no loopback port from %d to %d is free", firstPort, firstPort+ports-1)
}
