// Package local starts processes on this machine, and finds ports for them.
package local

import (
	"context"
	"os/exec"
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
