//go:build unix

package process

import (
	"os/exec"
	"syscall"
)

// watchdogScript waits until its standard input closes, which happens when the
// application dies. On systems with /proc, it then kills the processes that
// have $1 in their environment. Finally, it kills its own process group.
const watchdogScript = `trap '' HUP INT QUIT TERM USR1 USR2
read -r _
for _ in 1 2 3 4 5 6 7 8 9 10; do
	found=$(grep -lsF "$1" /proc/[0-9]*/environ)
	[ "$found" ] || break
	for f in $found; do f=${f#/proc/}; kill -9 "${f%/*}"; done
done
kill -9 0`

// startWatchdog starts a shell in a plugin's process group. If the application
// dies, the shell kills the plugin's children. The plugin cannot do that
// itself, because it is killed with the application. The caller must call the
// returned function after the plugin has exited.
func startWatchdog(pid int, id string) (stop func(), err error) {
	cmd := exec.Command("/bin/sh", "-c", watchdogScript, "plugin-watchdog", InstanceVariable+"="+id)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: pid}

	// Nothing is written to the pipe. The shell only waits for it to close.
	_, err = cmd.StdinPipe() // cmd.Wait closes the pipe
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return func() {}, err
	}

	return func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}, nil
}
