package local

import "syscall"

// CheckSystem returns an error unless this system can run the servers.
func CheckSystem() error { return nil }

// attributes gives a child its own process group, so that Ctrl-C reaches only
// this process, which then ends its children.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
