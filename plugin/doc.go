// Package plugin runs an assignor that is a separate executable. A plugin can
// be written in any language, shared by many services, and upgraded without
// rebuilding them. In this package, the program that loads a plugin is called
// the application.
//
// A plugin written in Go needs only this main function:
//
//	func main() { plugin.Serve(myAssignor) }
//
// The application runs an executable only if its SHA-256 is listed in a lock
// file, which "assignctl plugin lock" writes. The application opens that file
// as a [Catalog], and loads the plugin by its name. The result is an ordinary
// assignor. Give it a fallback, which assigns while the plugin is failing:
//
//	catalog, err := plugin.Open(plugin.Config{Lock: "plugins/assignors.lock"})
//	team, err := catalog.Load("team")
//	options := saramawrap.Options{
//		Assignors: []strategy.Assignor{strategy.Fallback(team, sticky.Assignor{})},
//	}
//
// docs/assign/write-a-plugin.md has a complete program, and package
// plugin/proto describes the protocol between the application and the plugin.
//
// # Faulty plugins
//
// The plugin's process starts when the group member starts, or else at the
// first call. Every call has a deadline, and the application checks every
// response. If the plugin crashes, hangs or sends a malformed response, the
// application kills it, and restarts it with exponential backoff; see
// [Assignor].
//
// The plugin inherits only the environment variables that the lock file lists,
// and its memory is limited where the platform allows that. But a plugin is not
// sandboxed: it has all the permissions of the user that runs the application.
//
// # Platforms
//
// Plugins need Unix sockets, so they do not run on Windows. The sockets are in
// the directory [Config.Private]. If that path is too long for a socket, they
// go to /tmp, /var/tmp or /dev/shm instead.
//
// # Hooks
//
// Besides Assign, a plugin may implement two optional methods, which are called
// its hooks. UserData returns data that the member sends to the leader when it
// joins. OnAssignment receives the member's new assignment.
//
// If a hook takes longer than [Config.NoticeTimeout], the application kills the
// plugin, and restarts it at once. If that restart is slow, the fallback may
// compute the next assignment. If the hooks time out repeatedly, the
// application stops calling them for up to 30 s. It still calls Assign, because
// a hanging hook does not prove that Assign hangs too. So a plugin that hangs
// in every call delays each rebalance by [Config.CallTimeout].
//
// If the plugin implements UserData, a member's first join waits up to
// [Config.StartTimeout] for the plugin to start. If the plugin has still never
// started, the member joins without the data, and the leader receives it only
// at the next rebalance.
//
// A plugin may remember the member's last assignment, in order to send it as
// user data. A restart would lose that memory. So after a restart, the
// application repeats the last call of OnAssignment before it calls UserData.
//
// After an upgrade, the application does not repeat that call, so the new
// version does not know the last assignment when the member next joins. For
// that one join, packages consumer and saramagroup send the old version's user
// data. All other clients, including the wrapper, send what the new version
// returns.
//
// # SIGTERM and child processes
//
// A plugin ignores SIGTERM. systemd sends that signal to all processes of a
// service at once, and the application may still need the plugin for a last
// rebalance while it shuts down.
//
// The plugin's own child processes do not inherit this behaviour. If your
// plugin has a pool of worker processes, make them ignore SIGTERM too, or
// systemd ends them before that rebalance. In Python, start such processes with
// the spawn method of multiprocessing, because gRPC can crash a forked child.
package plugin
