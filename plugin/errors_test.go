//go:build unix

package plugin

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// An error names the plugin, the operation, the cause and the last output.
func TestErrorNamesPluginOperationAndOutput(t *testing.T) {
	linuxOnly(t)
	if ranInSubprocess(t) {
		return
	}

	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: patience}, "rawempty")

	_, err := assignor.Assign(context.Background(), smallGroup())
	if !errors.Is(err, ErrAnswer) {
		t.Errorf("Assign = %v, want ErrAnswer", err)
	}
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Plugin != "rawempty" || e.Op != "assign" || strings.TrimSpace(e.Stderr) != "the cause" {
		t.Errorf("Assign = %#v, want an *Error with Plugin rawempty, Op assign and Stderr %q", e, "the cause")
	}
	want := "plugin rawempty: assign: the plugin's response is invalid: the owner list has 0 partitions, but the " +
		"group has 4; it wrote: the cause"
	if err.Error() != want {
		t.Errorf("Error() = %q, want %q", err, want)
	}

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := assignor.Assign(ctx, smallGroup()); !errors.Is(err, context.Canceled) {
		t.Errorf("Assign with a cancelled context = %v, want context.Canceled", err)
	}

	cfg := Config{Private: fixture.dir, Memory: -1, StartTimeout: patience}
	if _, err := Describe(context.Background(), cfg, executable(t, folder(t), "rawempty")); !errors.Is(err, ErrAnswer) {
		t.Errorf("Describe = %v, want ErrAnswer from the self-test", err)
	}

	lines := &Error{Plugin: "x", Op: "start", Err: ErrStart, Stderr: "one\ntwo\n"}
	if want := "plugin x: start: the plugin did not start; it wrote: one | two"; lines.Error() != want {
		t.Errorf("Error() with two lines of output = %q, want %q", lines, want)
	}

	_ = assignor.Close()
	fixture.checkNoLeaks(t)
}
