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
// backoff.
//
// A plugin is not sandboxed: it has all the permissions of the user that runs
// it. See docs/assign/write-a-plugin.md for details, and package plugin/proto
// for the wire protocol.
//
// # Previews
//
// Each live member has its own plugin process, but a preview runs one for all
// members. Before it asks for a member's user data, it calls OnAssignment with
// that member's last assignment, which is empty for a new member.
//
// # Process management
//
//   - The host copies the executable to a private ak-* directory under the
//     temporary directory and runs the copy. If the host is killed, the next
//     host removes that directory.
//   - After a crash or hang, the host restarts the plugin without waiting for
//     the next call. Repeated failures cause a backoff that doubles from 100 ms
//     to 30 s, during which calls fail immediately.
//   - Each failure is logged as a warning with the plugin's last output.
//   - The host kills a failed plugin together with its children, and limits how
//     much of a plugin's output it logs.
//   - If the host dies, the plugin's standard input closes. On Linux, the
//     kernel also kills the plugin, even a stopped one.
//   - A /bin/sh watchdog then kills the plugin's process group and, on Linux,
//     children that left the group. Children survive if there is no shell, or
//     if they leave the session and clear their environment.
//   - Unless GOGC is set, Serve lets up to 32 MiB more garbage accumulate
//     between collections.
package plugin
