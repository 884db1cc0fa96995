package process

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// confine gives the plugin process its own process group. When the application
// dies, the kernel kills the plugin, even if the plugin is suspended.
func confine(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// limitMemory limits a process's private writable memory. RLIMIT_AS is
// unsuitable, because it counts address space that Go reserves but never uses.
func limitMemory(pid int, bytes int64) error {
	if bytes <= 0 {
		return nil
	}

	// ESRCH means that the process has already exited.
	limit := unix.Rlimit{Cur: uint64(bytes), Max: uint64(bytes)}
	if err := unix.Prlimit(pid, unix.RLIMIT_DATA, &limit, nil); err != nil && err != unix.ESRCH {
		return fmt.Errorf("prlimit: %w", err)
	}
	return nil
}

// waitFor waits for a process to exit. It runs the callback before reaping the
// process, while the PID cannot be reused.
func waitFor(cmd *exec.Cmd, ended func()) error {
	// WNOWAIT leaves the process a zombie, which keeps its PID reserved.
	for {
		err := unix.Waitid(unix.P_PID, cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if err != unix.EINTR {
			break
		}
	}

	ended()
	return cmd.Wait()
}

// isExiting reports whether a process has begun to exit. The kernel sets the
// flag before it closes the process's files.
func isExiting(pid int) bool {
	const flagsField, pfExiting = 6, 0x4 // fields count from after the command name

	// The command name is in parentheses, and may itself contain spaces and
	// parentheses.
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= flagsField {
		return false
	}

	flags, err := strconv.ParseUint(string(fields[flagsField]), 10, 64)
	return err == nil && flags&pfExiting != 0
}

// killGroup kills a process and its process group.
func killGroup(pid int) {
	_ = unix.Kill(-pid, unix.SIGKILL)
	_ = unix.Kill(pid, unix.SIGKILL)
}

// killRounds limits how often /proc is scanned. Several scans are needed
// because a process may fork while others are being killed.
const killRounds = 100

// killMarked kills descendants that left the plugin's process group. It finds
// them by a marker in their environment.
func killMarked(id string) {
	mark := []byte(InstanceVariable + "=" + id)
	for range killRounds {
		if !killMarkedOnce(mark) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// killMarkedOnce kills the processes that have the marker in their environment,
// and reports whether it found any.
func killMarkedOnce(mark []byte) (found bool) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return false
	}

	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		env, err := os.ReadFile("/proc/" + entry.Name() + "/environ") // empty for a process that has ended
		if err != nil || !hasEntry(env, mark) {
			continue
		}

		found = true
		_ = unix.Kill(pid, unix.SIGKILL)
	}
	return found
}

// hasEntry searches a list of NUL-terminated entries.
func hasEntry(list, entry []byte) bool {
	for e := range bytes.SplitSeq(list, []byte{0}) {
		if bytes.Equal(e, entry) {
			return true
		}
	}
	return false
}
