package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// documented runs the commands in documentation pages, as a reader would. Each
// page runs from top to bottom in one shell, so the directory, variables and
// background jobs carry over. Pages of the guide share their shell.
//
//   - A yaml or go block is saved as a file if its first line is a comment that
//     holds only the file name.
//   - An sh block must succeed. Outside the guide it runs only if it calls
//     assignctl or "go mod".
//   - In a console block, a command starts with "$ " and continues with "> ".
//     Its stdout and stderr must match the text below it, where "..." matches
//     anything. The command must succeed, unless "echo $?" follows. With
//     -update, differing output is written into the page.
//
// It skips lines that need the reader's own brokers, and blocks that build an
// example, as examples have their own tests. Paths to a clone refer to this
// repository.
func documented(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: documented PAGE...")
	}
	if strings.HasPrefix(args[0], guide) {
		readInOneShell(ts, args...)
		return
	}
	for _, name := range args {
		readInOneShell(ts, name)
	}
}

const guide = "docs/guide/"

func readInOneShell(ts *testscript.TestScript, pages ...string) {
	w := &walkthrough{}
	texts := map[string]string{}
	for _, name := range pages {
		texts[name] = ts.ReadFile(filepath.Join(ts.Getenv("PROJECT"), name))
		before := w.commands
		w.page(name, texts[name])
		if w.commands == before {
			ts.Fatalf("%s shows no commands", name)
		}
	}
	if err := ts.Exec("sh", "-ec", endJobs+w.script.String()); err != nil {
		ts.Fatalf("%v, at the last line named above", err)
	}
	for i, o := range slices.Backward(w.outputs) { // backwards, so that updates keep earlier offsets valid
		text := texts[o.page]
		got := ts.ReadFile(fmt.Sprintf("%s/.output%d", ts.Getenv("WORK"), i))
		switch {
		case strings.HasPrefix(o.page, guide) && strings.Contains(got, ": doubt: "):
			ts.Fatalf("%s:%d: got:\n%s\nwant no doubt in the guide", o.page, lineAt(text, o.from), got)
		case shows(text[o.from:o.to], got):
		case *update:
			texts[o.page] = text[:o.from] + got + text[o.to:]
			ts.Check(os.WriteFile(filepath.Join(ts.Getenv("PROJECT"), o.page), []byte(texts[o.page]), 0o644))
		default:
			ts.Fatalf("%s:%d: the output differs; -update writes it into the page:\n%s",
				o.page, lineAt(text, o.from), got)
		}
	}
}

// endJobs is a shell trap that kills a page's background jobs, even if a
// command fails.
const endJobs = `trap 'jobs -p >"$WORK/.jobs"; kill $(cat "$WORK/.jobs") 2>/dev/null || :' EXIT` + "\n"

// patiently keeps the machine's load out of a page's result.
const patiently = "--start-timeout 1m --timeout 1m "

var (
	fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```")
	fileComment = regexp.MustCompile(`^(?:#|//) ([\w./-]+\.(?:go|yaml))\n`)
	prompted    = regexp.MustCompile(`(?m)^\$ .*\n(?:> .*\n)*`)
	prompts     = regexp.MustCompile(`(?m)^[$>] `)
	ownBrokers  = regexp.MustCompile("(?m)^assignctl consume --brokers localhost.*$")
	clonePaths  = strings.NewReplacer(
		"go run ./cmd/assignctl", "assignctl",
		"/path/to/clone", `"$PROJECT"`,
		"--replace ../assignkit", `--replace "$PROJECT"`,
		"--replace .", `--replace "$PROJECT"`)
	withPatience = strings.NewReplacer(
		"assignctl plugin test ", "assignctl plugin test "+patiently,
		"assignctl plugin lock ", "assignctl plugin lock "+patiently)
)

func inThisClone(commands string) string { return withPatience.Replace(clonePaths.Replace(commands)) }

// A walkthrough is documentation pages converted to a shell script. The script
// writes the output of console command N to $WORK/.outputN.
type walkthrough struct {
	script   strings.Builder
	commands int
	outputs  []shownOutput
}

// A shownOutput is the position of a command's output in a page.
type shownOutput struct {
	page     string
	from, to int
}

// page adds the files and commands of a page.
func (w *walkthrough) page(name, text string) {
	for _, at := range fencedBlock.FindAllStringSubmatchIndex(text, -1) {
		language, block := text[at[2]:at[3]], text[at[4]:at[5]]
		if strings.Contains(block, " ./examples/") {
			continue
		}
		fmt.Fprintf(&w.script, "echo %s:%d >&2\n", name, lineAt(text, at[0]))
		switch language {
		case "go", "yaml":
			if file := fileComment.FindStringSubmatch(block); file != nil {
				fmt.Fprintf(&w.script, "cat >%s <<'END_OF_BLOCK'\n%sEND_OF_BLOCK\n", file[1], block)
			}
		case "sh":
			if strings.HasPrefix(name, guide) || strings.Contains(block, "assignctl ") ||
				strings.Contains(block, "go mod ") {
				w.commands++
				// Check the status explicitly, because sh -e can ignore
				// failures of "! command" and "a && b".
				fmt.Fprintf(&w.script, "%s[ $? = 0 ]\n", ownBrokers.ReplaceAllString(inThisClone(block), ""))
			}
		case "console":
			w.console(name, block, at[4])
		}
	}
}

// console adds the commands of a block that begins at an offset of the page.
func (w *walkthrough) console(page, block string, offset int) {
	const askStatus = "$ echo $?\n"
	found := prompted.FindAllStringIndex(block, -1)
	for i, at := range found {
		end := len(block)
		if i+1 < len(found) {
			end = found[i+1][0]
		}
		command := strings.Replace(block[at[0]:at[1]], askStatus, "echo $status\n", 1)
		file := fmt.Sprintf(`"$WORK/.output%d"`, len(w.outputs))
		fmt.Fprintf(&w.script, "{ %s} >%s 2>&1 && status=0 || status=$?\n",
			inThisClone(prompts.ReplaceAllString(command, "")), file)
		if !strings.HasPrefix(block[end:], askStatus) {
			fmt.Fprintf(&w.script, "[ $status = 0 ] || { cat %s >&2; exit $status; }\n", file)
		}
		w.commands++
		w.outputs = append(w.outputs, shownOutput{page, offset + at[1], offset + end})
	}
}

func lineAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }

// shows reports whether a page's expected output matches the actual output. A
// line "..." matches any lines, and "..." within a line matches any text on
// that line.
func shows(shown, got string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(shown) {
		if line == "...\n" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*"))
		}
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(got)
}

func TestShows(t *testing.T) {
	for shown, want := range map[string]bool{
		"one\ntwo 2s\nthree\n": true, "...\nthree\n": true, "one\ntwo ...\n...\n": true,
		"": false, "one\n": false, "three\n": false, "one...\nthree\n": false, "o.e\n...\n": false, "...\ntwo\n...\n": false,
	} {
		if got := shows(shown, "one\ntwo 2s\nthree\n"); got != want {
			t.Errorf("%q: %v, want %v", shown, got, want)
		}
	}
}
