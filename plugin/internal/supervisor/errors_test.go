//go:build unix

package supervisor_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

// An error names the plugin, the operation, the cause and the last output.
func TestErrorNamesPluginOperationAndOutput(t *testing.T) {
	plugintest.LinuxOnly(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	fixture := plugintest.NewFixture(t)
	cfg := plugin.Config{
		Private: fixture.Dir, Memory: -1, StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
	}
	path := plugintest.Install(t, plugintest.Folder(t), "rawempty")
	assignor, err := plugin.Unlocked(t.Context(), cfg, path)
	if err != nil {
		t.Fatal(err)
	}

	_, err = assignor.Assign(context.Background(), plugintest.SmallGroup())
	if !errors.Is(err, plugin.ErrAnswer) {
		t.Errorf("Assign = %v, want ErrAnswer", err)
	}
	e, ok := errors.AsType[*plugin.Error](err)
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
	if _, err := assignor.Assign(ctx, plugintest.SmallGroup()); !errors.Is(err, context.Canceled) {
		t.Errorf("Assign with a cancelled context = %v, want context.Canceled", err)
	}

	if _, err := plugin.Describe(context.Background(), cfg, path); !errors.Is(err, plugin.ErrAnswer) {
		t.Errorf("Describe = %v, want ErrAnswer from the self-test", err)
	}

	lines := &plugin.Error{Plugin: "x", Op: "start", Err: plugin.ErrStart, Stderr: "one\ntwo\n"}
	if want := "plugin x: start: the plugin did not start; it wrote: one | two"; lines.Error() != want {
		t.Errorf("Error() with two lines of output = %q, want %q", lines, want)
	}

	_ = assignor.Close()
	fixture.CheckNoLeaks(t)
}
