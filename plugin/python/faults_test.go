//go:build python && linux

package python_test

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	"github.com/assignkit/assignkit/plugin"
)

// The plugin is killed between calls, and then kills itself during calls.
func TestKilledPluginRestarts(t *testing.T) {
	assignor, log := open(t, plugin.Config{}, toFirst)
	first := log.pid(t)

	if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually(t, "another process", func() bool { return log.pid(t) != first })
	checkRestart(t, assignor)

	for _, way := range []string{`os.kill(os.getpid(), signal.SIGKILL)`, `os.abort()`, `os._exit(3)`} {
		_, err := assignor.Assign(t.Context(), doing(way))
		if !errors.Is(err, plugin.ErrCrashed) {
			t.Errorf("Assign that runs %s = %v, want ErrCrashed", way, err)
		}
		checkRestart(t, assignor)
	}
}

func TestOutlastsSIGTERMAndSIGINT(t *testing.T) {
	a, _ := open(t, plugin.Config{}, toFirst)
	for _, todo := range []string{`os.kill(os.getpid(), signal.SIGTERM)`, `os.kill(os.getpid(), signal.SIGINT)`, ""} {
		_, err := a.Assign(t.Context(), doing(todo))
		if starts := a.Stats().Starts; err != nil || starts != 1 {
			t.Errorf("Assign = %v after %d starts, want nil from the first process", err, starts)
		}
	}
}

// withChildren is a plugin that starts a child for each call, and signals it.
// The group's name says how. The call fails unless the signal ends the child.
const withChildren = `
import multiprocessing, os, signal, subprocess, time
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # gRPC's own fork handlers sometimes crash a server's child
from assignkit_plugin import serve

def fork(number):
    pid = os.fork()
    if pid == 0:
        time.sleep(5)
        os._exit(0)
    os.kill(pid, number)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == -number

def popen(number, **options):
    child = subprocess.Popen(["sleep", "5"], **options)
    child.send_signal(number)
    return child.wait() == -number

def forked_process(number):
    child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(5,))
    child.start()
    os.kill(child.pid, number)
    child.join()
    return child.exitcode == -number

def new_interpreter(number, method):
    # It signals itself, because Python can lose a signal while it starts.
    child = multiprocessing.get_context(method).Process(target=signal.raise_signal, args=(number,))
    child.start()
    child.join()
    return child.exitcode == (1 if number == signal.SIGINT else -number)  # 1 is for KeyboardInterrupt

def grandchild_keeps_handler(number):
    pid = os.fork()
    if pid == 0:
        signal.signal(number, signal.SIG_IGN)
        if os.fork() == 0:
            os._exit(signal.getsignal(number) != signal.SIG_IGN)
        os._exit(os.wait()[1] != 0)
    return os.waitpid(pid, 0)[1] == 0

def assign(group):
    if not eval(group.name.partition(" ")[2]):
        raise RuntimeError("unexpected exit status")
    return {group.members[0].id: {t.name: list(range(t.partitions)) for t in group.topics}}

if __name__ == "__main__":
    serve(assign, name="parent")
`

func TestChildrenGetSignals(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, withChildren)
	for _, way := range []string{
		`fork(%s)`, `popen(%s)`, `popen(%s, preexec_fn=os.getpid)`, `forked_process(%s)`,
		`new_interpreter(%s, "spawn")`, `new_interpreter(%s, "forkserver")`, `grandchild_keeps_handler(%s)`,
	} {
		for _, signal := range []string{"signal.SIGTERM", "signal.SIGINT"} {
			todo := fmt.Sprintf(way, signal)
			if _, err := assignor.Assign(t.Context(), doing(todo)); err != nil {
				t.Errorf("%s: got %v, want a child that handles the signal as usual", todo, err)
			}
		}
	}

	if starts := assignor.Stats().Starts; starts != 1 {
		t.Errorf("got %d starts, want 1", starts)
	}
}

// checkRestart waits for a new process, whose first call must succeed.
func checkRestart(t *testing.T, a *plugin.Assignor) {
	t.Helper()
	eventually(t, "a restart", func() bool { return a.Stats().Running })
	_, err := a.Assign(t.Context(), doing(""))
	if err != nil {
		t.Fatal(err)
	}
}

// Calls to a suspended or looping plugin time out, and the next call succeeds.
func TestHangingPluginIsReplaced(t *testing.T) {
	assignor, log := open(t, plugin.Config{}, toFirst)
	ask := func(todo string, limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		_, err := assignor.Assign(ctx, doing(todo))
		return err
	}
	stop := func() {
		if err := syscall.Kill(log.pid(t), syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the stop", func() bool { return state(log.pid(t)) == "T" }) // SIGSTOP is not immediate
	}

	tests := []struct {
		name   string
		todo   string
		before func()
	}{
		{name: "suspended", before: stop},
		{name: "endless loop", todo: "while True: pass", before: func() {}},
		{name: "long sleep", todo: "time.sleep(1000)", before: func() {}},
	}

	for _, c := range tests {
		c.before()
		pid := log.pid(t)

		if err := ask(c.todo, 300*time.Millisecond); !errors.Is(err, plugin.ErrUnresponsive) {

			t.Errorf("%s: Assign = %v, want ErrUnresponsive", c.name, err)
		}

		eventually(t, "the end of the process", func() bool { return gone(pid) })
		checkRestart(t, assignor)
	}
}

// gone reports whether a process has exited, counting zombies.
func gone(pid int) bool {
	s := state(pid)
	return s == "" || s == "Z"
}

// state returns a process's state from /proc, or "" if it does not exist.
func state(pid int) string {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ")
	return rest[:min(1, len(rest))]
}

func TestExitsWithHost(t *testing.T) {
	pythontest.Use(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = append(os.Environ(), hostVariable+"="+pythontest.Write(t, "test", toFirst), "TMPDIR="+t.TempDir())
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()

	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || gone(pid) {
		t.Fatalf("the host printed %q, %v, want the PID of a running plugin", line, err)
	}

	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the end of the plugin", func() bool { return gone(pid) })
}

func TestRunWithoutHostExplainsItself(t *testing.T) {
	pythontest.Use(t)
	cmd := exec.CommandContext(t.Context(), pythontest.Write(t, "test", toFirst))
	var stderr strings.Builder
	cmd.Stderr = &stderr

	_, err := cmd.Output()

	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 {
		t.Errorf("the plugin ended with %v, want exit status 1", err)
	}
	if want := "assignor-test is an assignor plugin (first)"; !strings.Contains(stderr.String(), want) {
		t.Errorf("standard error = %q, want %q in it", &stderr, want)
	}
}

// The plugin accepts only the host's key, and exits when its standard input
// closes.
func TestAcceptsOnlyHostKey(t *testing.T) {
	pythontest.Use(t)
	dir := t.TempDir()
	ours, others := certificate(t), certificate(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	quiet := strings.Replace(toFirst, `print("printed before")`, "", 1) // this output could precede the handshake
	cmd := exec.CommandContext(ctx, pythontest.Write(t, "test", quiet))
	cmd.Env = append(os.Environ(), "ASSIGNKIT_PLUGIN=b0a1d1c5f8714e0e9d2d5c3f6f0e4a77", "PLUGIN_UNIX_SOCKET_DIR="+dir,
		"PLUGIN_CLIENT_CERT="+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ours.Certificate[0]})))
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	line := handshake(t, stdout)
	fields := strings.Split(line, "|")
	if len(fields) != 6 || strings.Join(append(fields[:3:3], fields[4]), "|") != "1|1|unix|grpc" {
		t.Fatalf("the handshake is %q, want 1|1|unix|SOCKET|grpc|CERTIFICATE", line)
	}
	if filepath.Dir(fields[3]) != dir {
		t.Fatalf("the socket is %s, want it in %s", fields[3], dir)
	}

	der, err := base64.RawStdEncoding.DecodeString(fields[5])
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(theirs)

	tests := []struct {
		name     string
		key      []tls.Certificate
		accepted bool
	}{
		{name: "the host's certificate", key: []tls.Certificate{ours}, accepted: true},
		{name: "another certificate", key: []tls.Certificate{others}},
		{name: "no certificate"},
	}

	for _, c := range tests {

		conn, err := net.Dial("unix", fields[3])
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(patience))
		client := tls.Client(conn, &tls.Config{
			Certificates: c.key, RootCAs: roots, ServerName: "localhost", NextProtos: []string{"h2"},
		})
		// Send the HTTP/2 preface and an empty SETTINGS frame.
		_, err = io.WriteString(client, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00")
		if err == nil {
			_, err = client.Read(make([]byte, 9)) // an accepted client receives the server's settings
		}

		if accepted := err == nil; accepted != c.accepted {
			t.Errorf("%s: accepted = %t (%v), want %t", c.name, accepted, err, c.accepted)
		}
		_ = conn.Close()
	}

	_ = stdin.Close()
	_, _ = io.Copy(io.Discard, stdout)
	if err := cmd.Wait(); err != nil {
		t.Errorf("Wait after closing standard input = %v, want nil", err)
	}
}

// handshake returns the first line of output, which must be the handshake even
// if the plugin printed something after importing assignkit_plugin.
func handshake(t *testing.T, r io.Reader) string {
	t.Helper()
	line, err := bufio.NewReader(r).ReadString('\n')
	if err != nil {
		t.Fatalf("read %q, %v, want a handshake line", line, err)
	}
	return strings.TrimSpace(line)
}

// certificate creates a key and a certificate like the host's.
func certificate(t *testing.T) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), DNSNames: []string{"localhost"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour),
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true, IsCA: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func TestMemoryErrorNamesTheLimit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux limits a plugin's memory")
	}
	assignor, _ := open(t, plugin.Config{}, toFirst)

	_, err := assignor.Assign(t.Context(), doing("bytes(3 << 30)"))

	const want = "the application limits the plugin's memory to 2048 MiB (plugin.Config.Memory)"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Assign = %v, want an error with %q", err, want)
	}
}
