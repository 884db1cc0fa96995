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
