package main

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.Parallel(4)
	m.Run()
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func guide(t *testing.T, client string) string {
	return read(t, "../../docs/migrate/from-"+client+".md")
}

var rollOutput = map[string]string{
	"franz-go": `[before before]: all members consume, no record is missing
[before after]: all members consume, no record is missing
[after after]: all members consume, no record is missing
`,
	"sarama": `[before before]: all members consume, no record is missing
[before switched]: all members consume, no record is missing
[switched switched]: all members consume, no record is missing
[switched bridge]: all members consume, no record is missing
[bridge bridge]: all members consume, no record is missing
[bridge after]: all members consume, no record is missing
[after after]: all members consume, no record is missing
`,
}

// A rolling deploy of a live group loses no record at any step, and the
// migration guide names its command.
func TestRoll(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	for client, versions := range migrations {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			var out strings.Builder
			if err := roll(t.Context(), versions, &out); err != nil {
				t.Fatalf("%s%v", &out, err)
			}
			if got, want := out.String(), rollOutput[client]; got != want {
				t.Errorf("output =\n%swant\n%s", got, want)
			}
			if want := "go run ./examples/migration " + client; !strings.Contains(guide(t, client), want) {
				t.Errorf("the guide does not show\n%s", want)
			}
		})
	}
}

// Each version resumes exactly where the previous version stopped. This also
// holds for the old client after a rollback.
func TestOffsetsCarryOver(t *testing.T) {
	t.Parallel()
	for client, versions := range migrations {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			g, err := newGroup(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer g.close()
			for _, v := range slices.Concat(versions, versions[:1]) {
				g.start(t.Context(), v)
				if err := g.settle(t.Context(), io.Discard); err != nil {
					t.Fatal(err)
				}
				if err := g.stopOldest(); err != nil {
					t.Fatal(err)
				}
				if n := g.repeated.Load(); n > 0 {
					t.Fatalf("version %s processed %d records again", v.name, n)
				}
			}
		})
	}
}

// The Go code in each migration guide must match the example files, apart from
// their imports.
func TestGuides(t *testing.T) {
	for client, files := range map[string][]string{
		"sarama": {"sarama_after.go"}, "franz-go": nil,
	} {
		var shown, programs []byte
		migration := guide(t, client)
		if client == "franz-go" {
			migration, _, _ = strings.Cut(migration, "## Using only the assignors")
		}
		for _, block := range regexp.MustCompile("(?s)```go(\n.*?)```").FindAllStringSubmatch(migration, -1) {
			shown = append(shown, block[1]...)
		}
		for _, file := range files {
			_, code, _ := strings.Cut(read(t, file), "\n)\n")
			programs = append(programs, code...)
		}
		if d := diff.Diff("guide", shown, "programs", programs); d != nil {
			t.Errorf("docs/migrate/from-%s.md differs from the code, want the same:\n%s", client, d)
		}
	}
}
