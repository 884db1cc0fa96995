package demo

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestLoadSceneRelievesTheOverloadedMember(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	embeddedtest.Virtual(t, func(t *testing.T) {
		streams, out, _ := iostreams.Test("")
		if err := run(t.Context(), command(t, streams, "--scene", "load", "-o", "json")); err != nil {
			t.Fatal(err)
		}
		var records []loadRecord
		for line := range strings.Lines(out.String()) {
			var r loadRecord
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Fatalf("%v: %s", err, line)
			}
			records = append(records, r)
		}
		if len(records) != 32 {
			t.Fatalf("want 15 samples and a summary of each group:\n%s", out)
		}
		lastSticky := records[28]
		lastLoad := records[29]
		sticky := records[30]
		load := records[31]
		if slices.Max(lastSticky.Utilisation) < 1.1 || sticky.Moves != 0 || sticky.LatencyMS < 5000 {
			t.Errorf("sticky is not overloaded:\n%s", out)
		}
		if slices.Max(lastLoad.Utilisation) >= 1 || load.Moves == 0 || load.LatencyMS > sticky.LatencyMS/4 {
			t.Errorf("load has not caught up:\n%s", out)
		}
	})
}

func TestInterruptedLoadSceneHasASummary(t *testing.T) {
	t.Parallel()
	embeddedtest.Virtual(t, func(t *testing.T) {
		streams, out, _ := iostreams.Test("")
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		defer cancel()
		if err := run(ctx, command(t, streams, "--scene", "load")); err != nil {
			t.Fatal(err)
		}
		want := regexp.MustCompile(`(?s)\n +2s +[0-9.]+s( +\d+%){3} +0 .*\nSTRATEGY .*\nload\?cooperative +[0-9.]+s`)
		if !want.MatchString(out.String()) || strings.Contains(out.String(), " 20s ") {
			t.Errorf("output:\n%s", out)
		}
	})
}
