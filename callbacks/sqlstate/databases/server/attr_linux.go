package server

import "syscall"

// childAttr puts a child process in its own process group, so that terminal
// interrupts do not reach it. The kernel stops the child if this process dies.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGQUIT}
}
