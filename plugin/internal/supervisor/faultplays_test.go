//go:build unix

package supervisor

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// These plugins fail before they are ready.
func init() {
	maps.Copy(plays, map[string]func(){
		"exits":  func() { exitWithCause(3) },
		"panics": func() { panic("the cause") },
		"stack":  func() { deep(200) },
		"stops":  stopWithCause,
		"sleeps": func() {
			printCause()
			time.Sleep(time.Hour)
		},
		// Control bytes and invalid UTF-8, with the separators of a handshake.
		"garbage": func() {
			fmt.Println("the cause\x00\xff\x1b[31m|1|2|3")
			os.Exit(0)
		},
		"mute": func() {
			printCause()
			_ = os.Stdout.Close()
			time.Sleep(time.Hour)
		},
		"version":   func() { printHandshake(2, "unix", "x", "") },
		"elsewhere": func() { printHandshake(1, "unix", "/tmp/elsewhere", "") },
		"tcp":       func() { printHandshake(1, "tcp", "127.0.0.1:1", "") },
		"nothing":   func() { printHandshake(1, "unix", inSocketDir("none"), "") },
		// "QUJD" is valid base64, but decodes to no certificate.
		"badcert": func() { printHandshake(1, "unix", inSocketDir("s"), strings.Repeat("QUJD", 40)) },
		"netrpc": func() {
			fmt.Printf("1|1|unix|%s|netrpc|\n", inSocketDir("s"))
			time.Sleep(time.Hour)
		},
		"renamed":    func() { server.Serve(named{"another", sticky.Assignor{}}) },
		"unnamed":    func() { server.Serve(named{"", sticky.Assignor{}}) },
		"namepanics": func() { server.Serve(namePanics{}) },
		"forkearly": func() {
			child(true)
			child(false)
			exitWithCause(6)
		},
	})
}

// These plugins fail in a call or after it.
func init() {
	maps.Copy(plays, map[string]func(){
		"callexits":  inCall(func(context.Context) { exitWithCause(4) }),
		"callstops":  inCall(func(context.Context) { stopWithCause() }),
		"recovered":  inCall(func(context.Context) { panic("the cause") }),
		"allocates":  inCall(func(context.Context) { allocate() }),
		"datapanics": func() { server.Serve(dataPanics{}) },
		"between":    between,
		"callpanics": inCall(func(context.Context) {
			go panic("the cause")
			time.Sleep(time.Hour)
		}),
		"callstack": inCall(func(context.Context) {
			go deep(200)
			time.Sleep(time.Hour)
		}),
		"loops": inCall(func(context.Context) {
			printCause()
			for i := 0; ; i++ {
				_ = i
			}
		}),
		"listens": inCall(func(ctx context.Context) {
			printCause()
			<-ctx.Done()
		}),
		"forks": inCall(func(context.Context) {
			child(false)
			exitWithCause(5)
		}),
		"forkssid": inCall(func(context.Context) {
			child(true)
			exitWithCause(5)
		}),
	})
}

// These programs do not fail by themselves.
func init() {
	maps.Copy(plays, map[string]func(){
		"floods":      inCall(func(context.Context) { flood() }),
		"logs":        inCall(func(context.Context) { logRecords() }),
		"busy":        func() { server.Serve(busy{}) },
		"remembering": func() { server.Serve(&remembering{}) },
		"child":       func() { time.Sleep(time.Hour) },
		"killedhost":  playKilledHost,
		"printslong": func() {
			fmt.Print(strings.Repeat("long ", 5000))
			server.Serve(sticky.Assignor{})
		},
		"parent": func() {
			child(true)
			child(false)
			server.Serve(sticky.Assignor{})
		},
		"slowstart": func() {
			awaitGate()
			server.Serve(sticky.Assignor{})
		},
	})
}

// printCause writes the line that tests expect in the host's error and log.
func printCause() { fmt.Fprintln(os.Stderr, "the cause") }

func exitWithCause(status int) {
	printCause()
	os.Exit(status)
}

func stopWithCause() {
	printCause()
	_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	time.Sleep(time.Hour)
}

// printHandshake prints the cause and a handshake, and keeps running.
func printHandshake(version int, network, address, certificate string) {
	printCause()
	fmt.Printf("1|%d|%s|%s|grpc|%s\n", version, network, address, certificate)
	time.Sleep(time.Hour)
}

func inSocketDir(name string) string { return os.Getenv("PLUGIN_UNIX_SOCKET_DIR") + "/" + name }

// deep panics with a stack trace that is longer than the output that the host
// keeps.
func deep(n int) int {
	if n == 0 {
		panic("the cause")
	}
	return deep(n-1) + 1
}

// flood exceeds the log's rate limit on both output streams.
func flood() {
	for i := range 5000 {
		fmt.Println("to standard output", i)
		fmt.Fprintln(os.Stderr, "to standard error", i)
	}
}

var allocated [][]byte

// allocate allocates memory without end. It need not write to the pages,
// because the limit counts mapped memory.
func allocate() {
	for {
		allocated = append(allocated, make([]byte, 16<<20))
	}
}

// child starts a long-running process that inherits the plugin's standard
// output.
func child(session bool) {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}

	cmd := exec.Command(self)
	cmd.Args[0] = pluginfile.FilePrefix + "child"
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: session}
	if err := cmd.Start(); err != nil {
		panic(err)
	}
}

// awaitGate blocks a plugin until the test calls openGate.
func awaitGate() {
	for os.Remove("gate") != nil {
		time.Sleep(5 * time.Millisecond)
	}
}

// between runs a plugin that responds to a call, and exits when its gate opens.
func between() {
	server.Serve(hooked{before: func(context.Context) {
		go func() {
			awaitGate()
			exitWithCause(7)
		}()
	}})
}

func logRecords() {
	slog.Debug("low", "level", 3, "msg", "m", "time", "t", slog.Group("g", "n", 1, "level", "x"))

	// The number is 2^53 + 1, which a float64 cannot hold.
	slog.Warn("high", "n", int64(9007199254740993), "f", 1.5, "b", true, "none", nil, "list", []int{1, 2})
}

// hooked is a sticky assignor that runs a function before each assignment.
type hooked struct {
	sticky.Assignor
	before func(context.Context)
}

func (h hooked) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	h.before(ctx)
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	return h.Assignor.Assign(ctx, g)
}

func inCall(f func(context.Context)) func() { return func() { server.Serve(hooked{before: f}) } }

type named struct {
	name string
	strategy.Assignor
}

func (n named) Name() string { return n.name }

type namePanics struct{ sticky.Assignor }

func (namePanics) Name() string { panic("the cause") }

type dataPanics struct{ sticky.Assignor }

func (dataPanics) UserData([]string) ([]byte, error) { panic("the cause") }

// busy is a slow assignor. It parses the group's name as a duration and sleeps
// that long, ignoring its context.
type busy struct{ sticky.Assignor }

func (b busy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	d, _ := time.ParseDuration(g.Name)
	time.Sleep(d)
	return b.Assignor.Assign(context.WithoutCancel(ctx), g)
}

// remembering is an assignor that records the generation of each OnAssignment
// call, after a delay. It returns the recorded generations as its user data.
type remembering struct {
	sticky.Assignor
	told []string
}

func (r *remembering) OnAssignment(x strategy.Received) {
	d, _ := time.ParseDuration(x.Group)
	time.Sleep(d)
	r.told = append(r.told, strconv.Itoa(int(x.Generation)))
}

func (r *remembering) UserData([]string) ([]byte, error) {
	return []byte(strings.Join(r.told, " ")), nil
}

func hangsInCall(p *plugintest.FakeProcess) strategy.Assignor {
	return hooked{before: func(context.Context) {
		p.Print("the cause")
		p.Hang()
	}}
}
