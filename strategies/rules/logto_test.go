package rules_test

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// The logger set by LogTo receives warnings both before and after a reload.
func TestLogTo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lag.yaml")
	write := writer(t, path)
	write("name: by-lag\nweight: partition.lag\n")
	a, err := strategy.Parse("rules:" + path)
	if err != nil {
		t.Fatal(err)
	}

	var log bytes.Buffer
	a.(*rules.File).LogTo(slog.New(slog.NewTextHandler(&log, nil)))
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"orders"}}},
	}

	for _, want := range []string{"signal=lag", "signal=rate"} {
		if _, err := a.Assign(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(log.String(), want) {
			t.Errorf("log = %q, want it to contain %s", log.String(), want)
		}
		write("name: by-lag\nweight: partition.rate + 1\n")
	}
}
