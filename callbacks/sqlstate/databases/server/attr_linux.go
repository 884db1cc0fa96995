package server

import "syscall"

// childAttr shields a child from terminal interrupts with its own process
// group. The kernel stops the child if this process dies.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGQUIT}
}
