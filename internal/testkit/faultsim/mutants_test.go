//go:build e2e

package faultsim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A mutant is a seeded bug. testdata/mutants/bugs.txt explains the fields.
type mutant struct{ name, file, before, after, consumer string }

// TestMutants checks that the simulation finds each seeded bug. One build
// contains all of them, and each run of it enables one.
func TestMutants(t *testing.T) {
	mutants := readMutants(t)
	program := filepath.Join(t.TempDir(), "mutants.exe")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false",
		"-overlay", writeOverlay(t, mutants), "-o", program, "./testdata/mutants")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the mutants: %v\n%s", err, out)
	}
	search := func(name, want string, args ...string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
			t.Logf("%s", out)
			if err != nil {
				t.Fatal(err)
			}
			if !regexp.MustCompile(want).Match(out) {
				t.Errorf("want a violation that matches %q", want)
			}
		})
	}
	for _, m := range mutants {
		search("classic/"+m.name, "^seed ", m.name)
		if m.consumer != "" {
			search("consumer/"+m.name, m.consumer, "-consumer", m.name)
		}
	}
}

func readMutants(t *testing.T) []mutant {
	data, err := os.ReadFile("testdata/mutants/bugs.txt")
	if err != nil {
		t.Fatal(err)
	}
	entry := regexp.MustCompile(`^name: (.+)\nfile: (.+)\nold: (.+)\nnew: (.+)(?:\nconsumer: (.+))?\n?$`)
	_, entries, _ := strings.Cut(string(data), "\n\n")
	var mutants []mutant
	for text := range strings.SplitSeq(entries, "\n\n") {
		f := entry.FindStringSubmatch(text)
		if f == nil {
			t.Fatalf("malformed entry in bugs.txt: %q", text)
		}
		mutants = append(mutants, mutant{f[1], f[2], f[3], f[4], f[5]})
	}
	return mutants
}

// writeOverlay patches copies of the sources, and returns the path to pass to
// "go build -overlay". It fails the test if a patch no longer applies.
func writeOverlay(t *testing.T, mutants []mutant) string {
	dir, copies := t.TempDir(), map[string]string{}
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	patch := func(file, before, after string) {
		source := filepath.Join("../../group", file)
		data, err := os.ReadFile(cmp.Or(copies[source], source))
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(data), before); n != 1 {
			t.Fatalf("%s contains %q %d times, want once; update testdata/mutants/bugs.txt", file, before, n)
		}
		patched := strings.Replace(string(data), before, after, 1)
		copies[source] = write(strings.ReplaceAll(file, "/", "_"), []byte(patched))
	}
	for _, file := range []string{"membership/config.go", "coordinator/machine.go"} {
		patch(file, "type Config struct {", "type Config struct { Bug string")
	}
	for _, m := range mutants {
		patch(m.file, m.before, strings.ReplaceAll(m.after, "BUG", fmt.Sprintf("(m.cfg.Bug == %q)", m.name)))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		t.Fatal(err)
	}
	return write("overlay.json", overlay)
}
