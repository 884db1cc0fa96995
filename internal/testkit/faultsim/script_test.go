package faultsim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// Each script covers one behaviour. Blank lines separate its blocks, which have
// commands, a line of dashes and the expected output.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, errs := play(string(data), Faulty{})
			for _, err := range errs {
				t.Error(err)
			}
			if strings.Contains(got, "error:") {
				t.Error("a command failed")
			}
			golden.Check(t, file, got)
		})
	}
}

// play runs a script's commands, and returns the script with the actual output.
func play(text string, faulty Faulty) (string, []error) {
	s := NewScript(faulty)
	var out []string
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		commands, _, _ := strings.Cut(block, "\n----")
		out = append(out, commands)
		var happened []string
		some := false
		for line := range strings.SplitSeq(commands, "\n") {
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' {
				some = true
				happened = append(happened, s.Do(line)...)
			}
		}
		if some && len(happened) > 0 {
			out = append(out, "----")
			for _, line := range happened {
				out = append(out, strings.Split(line, "\n")...)
			}
		}
		out = append(out, "")
	}
	return strings.Join(out[:len(out)-1], "\n") + "\n", s.Faults()
}

// NewScript returns a script that runs in a new [World].
func NewScript(faulty Faulty) *Script {
	s := &Script{w: NewWorld(Options{Seed: 1, Verbose: true, Idle: true, Faulty: faulty})}
	s.w.Run(0)
	s.w.Lines()
	return s
}

// Do executes a command, and returns one line for each resulting event.
func (s *Script) Do(line string) []string {
	f := strings.Fields(line)
	if len(f) > 1 && f[0] == "quietly" {
		out := s.Do(strings.Join(f[1:], " "))
		for _, l := range out {
			if strings.Contains(l, "FAULT") || strings.Contains(l, "error:") {
				return out
			}
		}
		return nil
	}
	err := s.command(f)
	if len(f) > 0 && f[0] != "run" && f[0] != "settle" {
		s.w.Run(s.w.now)
	}
	out := s.w.Lines()
	if err != nil {
		out = append(out, "error: "+err.Error())
	}
	return out
}

// Faults returns the invariant violations found so far.
func (s *Script) Faults() []error { return s.w.Faults() }
