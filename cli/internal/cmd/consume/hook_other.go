//go:build !unix

package consume

import "os/exec"

// killTogether does nothing, because this platform has no process groups.
func killTogether(*exec.Cmd) {}
