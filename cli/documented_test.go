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
// background jobs carry over.
//
//   - A yaml or go block is saved as a file if its first line is a comment that
//     holds only the file name.
//   - An sh block must succeed. Outside tutorials it runs only if it calls
//     assignctl.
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
	for _, name := range args {
		file := filepath.Join(ts.Getenv("PROJECT"), name)
		text := ts.ReadFile(file)
		w := walkThrough(text, strings.HasPrefix(name, "docs/tutorials/"))
		if w.commands == 0 {
			ts.Fatalf("%s shows no commands", name)
		}
		if err := ts.Exec("sh", "-ec", endJobs+w.script.String()); err != nil {
			ts.Fatalf("%s: %v, at the last line named above", name, err)
		}
		for i, o := range slices.Backward(w.outputs) { // backwards, so that updates keep earlier offsets valid
			switch got := ts.ReadFile(fmt.Sprintf("%s/.output%d", ts.Getenv("WORK"), i)); {
			case shows(text[o.from:o.to], got):
			case *update:
				text = text[:o.from] + got + text[o.to:]
				ts.Check(os.WriteFile(file, []byte(text), 0o644))
			default:
				ts.Fatalf("%s:%d: the output differs; -update writes it into the page:\n%s", name, lineAt(text, o.from), got)
			}
		}
	}
}

// endJobs is a shell trap that kills a page's background jobs, even if a
// command fails.
const endJobs = `trap 'jobs -p >"$WORK/.jobs"; kill $(cat "$WORK/.jobs") 2>/dev/null || :' EXIT` + "\n"

var (
	fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```")
	fileComment = regexp.MustCompile(`^(?:#|//) ([\w./-]+\.(?:go|yaml))\n`)
	prompted    = regexp.MustCompile(`(?m)^\$ .*\n(?:> .*\n)*`)
	prompts     = regexp.MustCompile(`(?m)^[$>] `)
	ownBrokers  = regexp.MustCompile("(?m)^assignctl consume --brokers localhost.*$")
	inThisClone = strings.NewReplacer("go run ./cmd/assignctl", "assignctl", "--replace .", `--replace "$PROJECT"`)
)

// A walkthrough is a documentation page converted to a shell script. The script
// writes the output of console command N to $WORK/.outputN.
type walkthrough struct {
	script   strings.Builder
	commands int
	outputs  []shownOutput
}

// A shownOutput is the position of a command's output in a page.
type shownOutput struct{ from, to int }

func walkThrough(text string, tutorial bool) *walkthrough {
	w := &walkthrough{}
	for _, at := range fencedBlock.FindAllStringSubmatchIndex(text, -1) {
		language, block := text[at[2]:at[3]], text[at[4]:at[5]]
		if strings.Contains(block, " ./examples/") {
			continue
		}
		fmt.Fprintf(&w.script, "echo line %d >&2\n", lineAt(text, at[0]))
		switch language {
		case "go", "yaml":
			if name := fileComment.FindStringSubmatch(block); name != nil {
				fmt.Fprintf(&w.script, "cat >%s <<'END_OF_BLOCK'\n%sEND_OF_BLOCK\n", name[1], block)
			}
		case "sh":
			if tutorial || strings.Contains(block, "assignctl ") {
				w.commands++
				// Check the status explicitly, because sh -e can ignore
				// failures of "! command" and "a && b".
				fmt.Fprintf(&w.script, "%s[ $? = 0 ]\n", ownBrokers.ReplaceAllString(inThisClone.Replace(block), ""))
			}
		case "console":
			w.console(block, at[4])
		}
	}
	return w
}

// console adds the commands of a block that begins at an offset of the page.
func (w *walkthrough) console(block string, offset int) {
	const askStatus = "$ echo $?\n"
	found := prompted.FindAllStringIndex(block, -1)
	for i, at := range found {
		end := len(block)
		if i+1 < len(found) {
			end = found[i+1][0]
		}
		command := strings.Replace(block[at[0]:at[1]], askStatus, "echo $status\n", 1)
		file := fmt.Sprintf(`"$WORK/.output%d"`, len(w.outputs))
		fmt.Fprintf(&w.script, "{ %s} >%s 2>&1 && status=0 || status=$?\n", inThisClone.Replace(prompts.ReplaceAllString(command, "")), file)
		if !strings.HasPrefix(block[end:], askStatus) {
			fmt.Fprintf(&w.script, "[ $status = 0 ] || { cat %s >&2; exit $status; }\n", file)
		}
		w.commands++
		w.outputs = append(w.outputs, shownOutput{offset + at[1], offset + end})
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
