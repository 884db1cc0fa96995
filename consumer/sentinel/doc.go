// Package sentinel speeds up recovery when a consumer's process dies. A
// sentinel is a helper process that sends LeaveGroup on behalf of the dead
// member. Other members then take over its partitions without waiting for the
// session timeout, which is 45 seconds by default:
//
//	func main() {
//		sentinel.Main() // returns at once, unless this process is a sentinel
//		...
//		c, err := consumer.New(consumer.Config{..., Sentinel: &sentinel.Sentinel{}})
//
// # How it works
//
// The sentinel runs the same executable as the member and uses about 10 MB of
// memory. The two processes share a socket pair. The member sends its identity
// and connection settings over the socket. Passwords and keys are passed only
// this way.
//
// If the member crashes, is killed or runs out of memory, the socket closes.
// The sentinel then leaves the group for the member and exits. It reacts only
// to a closed socket: the group's own timeouts handle a process that is stopped
// or hung. On a graceful shutdown, the consumer tells the sentinel to exit.
//
// The sentinel runs in its own Unix session, with a minimal environment and
// none of the member's open files. It ignores signals such as SIGTERM and
// SIGINT. If it is killed with SIGKILL, the consumer starts another.
//
// # Containers
//
// In most containers the application is PID 1, and its child processes die with
// it. In that case, make the sentinel the parent process by using this as the
// container's command:
//
//	assignctl run -- COMMAND
//
// COMMAND finds the sentinel through the environment variable
// ASSIGNKIT_SENTINEL_FD and does not need to call [Main].
//
// A sentinel cannot help if it dies together with the member. That happens when
// the machine fails or the whole cgroup is killed (memory.oom.group, which
// Kubernetes sets).
//
// In an image without /bin/sh, a signal to the process group of assignctl run
// reaches the program twice. Two signals that reach that process group within
// some tens of milliseconds can arrive as three.
package sentinel
