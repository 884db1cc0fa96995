// Command launcher replaces itself with testplugin, and keeps its arguments.
// Tests install it as the plugin, because a host copies and hashes a plugin at
// each start, and testplugin is more than ten times as large.
package main

import (
	"os"
	"syscall"
)

// target is the path of testplugin. The linker sets it.
var target string

// init runs on the main thread, the only one that has the parent-death signal.
func init() { panic(syscall.Exec(target, os.Args, os.Environ())) }

func main() {}
