//go:build !unix

package consume

import "os/exec"

// killTogether does nothing, as there are no process groups here.
func killTogether(*exec.Cmd) {}
