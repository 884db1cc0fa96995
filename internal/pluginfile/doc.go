// Package pluginfile reads and writes lock files, and finds and checks the
// executables of plugins. It starts no process. Package plugin and assignctl
// share it.
//
// It refuses a lock file or an executable that any user could replace.
package pluginfile
