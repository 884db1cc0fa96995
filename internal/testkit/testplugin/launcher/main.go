// Command launcher execs testplugin with the same arguments. Tests install the
// launcher as the plugin, because plugins are copied and hashed at each start.
// The testplugin binary is more than ten times as large.
package main

import (
	"os"
	"syscall"
)

// target is the path of testplugin. The linker sets it.
var target string

// The exec happens in init, which runs on the main thread. Only that thread has
// the parent-death signal set.
func init() { panic(syscall.Exec(target, os.Args, os.Environ())) }

func main() {}
