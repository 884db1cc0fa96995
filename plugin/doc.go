// Package plugin runs assignors as separate executables. A plugin can be
// written in any language, shared by many services, and upgraded without
// rebuilding them. The program that runs a plugin is its host.
//
// A plugin written in Go needs only this main function:
//
//	func main() { plugin.Serve(myAssignor) }
//
// A host runs only executables whose SHA-256 is listed in a lock file. It opens
// a [Catalog] and loads assignors from it. They work like any other assignor,
// and should have a fallback in case the plugin fails:
//
//	catalog, err := plugin.Open(plugin.Config{Lock: "plugins/assignors.lock"})
//	a, err := catalog.Load("pinned")
//	c, err := consumer.New(consumer.Config{
//		Assignors: []strategy.Assignor{strategy.Fallback(a, sticky.Assignor{})},
//		...
//	})
//
// The host protects itself from faulty plugins. A plugin starts with a group
// member or on first use, and inherits only the environment variables that the
// lock file lists. Its memory is limited where the platform allows it. Every
// call has a deadline, and every response is checked. A plugin that crashes,
// hangs or sends a malformed response is killed, and restarted with exponential
// backoff; see [Assignor].
//
// A plugin is not sandboxed: it has all the permissions of the user that runs
// it. See docs/assign/write-a-plugin.md for details, and package plugin/proto
// for the wire protocol.
//
// Plugins need Unix sockets, and do not run on Windows. If the path of
// [Config.Private] is too long for a socket, sockets go to /tmp, /var/tmp or
// /dev/shm.
//
// # Hooks
//
// A UserData or OnAssignment call that exceeds [Config.NoticeTimeout] ends the
// process, which restarts at once. Repeated timeouts of those two methods make
// the host skip only them, for up to 30 s. If the restart is slow, the
// fallback may assign. A hung hook proves nothing about Assign, so a plugin
// that hangs in every call costs each rebalance its whole [Config.CallTimeout].
//
// If the plugin has user data, a member's first join waits up to
// [Config.StartTimeout] for it to start. After a restart, the new process gets
// the last OnAssignment again before it is asked for user data. Another version
// does not. So in its first join after an upgrade, a consumer sends the older
// version's data, and other hosts send that of a plugin without memory.
//
// If a plugin has never started, its member joins without its user data. The
// leader gets that data only at the next rebalance.
//
// # Signals and child processes
//
// A plugin ignores SIGTERM, which systemd sends to both it and its host,
// because the host needs it during the hand-over. Its children do not ignore
// SIGTERM. So systemd ends a pool of workers before the hand-over, unless they
// ignore it themselves.
//
// In Python, prefer the spawn method of multiprocessing, because gRPC can crash
// a forked child.
package plugin
