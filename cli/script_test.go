package cli

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

var update = flag.Bool("update", false, "write what the commands print into the scripts that expect it")

// TestMain lets scripts run the test binary as assignctl.
func TestMain(m *testing.M) {
	tune.Parallel(8)
	testscript.Main(m, map[string]func(){
		"assignctl": func() {
			// Waking other threads takes up to half of a short command's CPU
			// time. Only the "bench" command spreads its work over several
			// threads.
			if !slices.Contains(os.Args, "bench") {
				runtime.GOMAXPROCS(1)
			}
			os.Exit(Main(context.Background(), os.Args[1:], OS()))
		},
	})
}

// TestScripts runs testdata/COMMAND_WHAT.txtar. Scripts may use these commands
// in addition to testscript's own:
//
//	exits CODE COMMAND...   run a command that has to end with this code
//	examples COMMAND...     run every example in the help of a command
//	executable FOLDER NAME [BUILD]
//	                        put a plugin into a folder, under a name that package testplugin knows
//	suggested               run the commands that the last standard error shows
//	nothingleft             fail if something is left of a plugin that has run
//	documented PAGE...      run every command that a page of the project shows, and compare what it prints
func TestScripts(t *testing.T) { runScripts(t, scripts(t, false)) }

func runScripts(t *testing.T, files []string) {
	t.Parallel()
	goEnv := goEnvironment()
	testscript.Run(t, testscript.Params{
		Files:               files,
		UpdateScripts:       *update,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			project, err := filepath.Abs("..")
			env.Setenv("PROJECT", project)
			for _, name := range []string{"COLUMNS", "CLICOLOR", "CLICOLOR_FORCE", "NO_COLOR"} {
				env.Setenv(name, "")
			}
			env.Setenv("GOGC", "400") // the commands are short and need little memory
			for name, value := range goEnv {
				env.Setenv(name, value)
			}
			return errors.Join(err, shortTemp(env))
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits, "examples": examples, "documented": documented, "executable": executable, "nothingleft": nothingleft,
			"suggested": suggested,
		},
	})
}

// endToEnd matches the commands that build a program or replay the manual.
var endToEnd = regexp.MustCompile(`(?m)^(\[\S+\] )*(exec go|executable|documented)\b`)

// waiting lists the other end-to-end scripts. They wait for seconds of real time.
var waiting = []string{"consume_partition.txtar", "demo.txtar", "demo_json.txtar", "group_check.txtar"}

// scripts lists either the end-to-end scripts or the others. The slowest come
// first, so that they do not run alone at the end.
func scripts(t *testing.T, e2e bool) []string {
	all, err := filepath.Glob(filepath.Join("testdata", "*.txtar"))
	if err != nil || len(all) == 0 {
		t.Fatalf("no scripts in testdata: %v", err)
	}
	slow := regexp.MustCompile(`^(root_examples|demo|consume|guide|plugin)`)
	var first, rest []string
	for _, file := range slices.Backward(all) {
		script, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		isEndToEnd := endToEnd.Match(script) || strings.Contains(file, "examples") ||
			slices.Contains(waiting, filepath.Base(file))
		if isEndToEnd != e2e {
			continue
		}
		if slow.MatchString(filepath.Base(file)) {
			first = append(first, file)
		} else {
			rest = append(rest, file)
		}
	}
	return append(first, rest...)
}

func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	var exit *exec.ExitError
	switch err := ts.Exec(args[1], args[2:]...); {
	case errors.As(err, &exit):
		got = exit.ExitCode()
	case err != nil:
		ts.Fatalf("%v", err)
	}
	if got != want {
		ts.Fatalf("exit code %d, not %d", got, want)
	}
}

// continued matches a shell line continuation.
var continued = regexp.MustCompile(`\\\n\s+`)

func examples(ts *testscript.TestScript, neg bool, args []string) {
	if neg {
		ts.Fatalf("usage: examples COMMAND...")
	}
	ts.Check(ts.Exec("assignctl", append(append([]string(nil), args...), "--help")...))
	_, block, ok := strings.Cut(ts.ReadFile("stdout"), "\nExamples:\n")
	if !ok {
		ts.Fatalf("%s has no examples", strings.Join(args, " "))
	}
	block, _, _ = strings.Cut(block, "\n\n")
	for line := range strings.SplitSeq(continued.ReplaceAllString(block, ""), "\n") {
		ts.Logf("example: %s", strings.TrimSpace(line))
		ts.Check(ts.Exec("sh", "-c", ownBrokers.ReplaceAllString(inThisClone(strings.TrimSpace(line)), "")))
	}
}

func suggested(ts *testscript.TestScript, _ bool, _ []string) {
	text := ts.ReadFile("stderr")
	commands := regexp.MustCompile(`(?m)^  assignctl .*`).FindAllString(text, -1)
	if commands == nil {
		ts.Fatalf("stderr = %q, want a command in it", text)
	}
	for _, command := range commands {
		ts.Check(ts.Exec("sh", "-c", command))
	}
}
