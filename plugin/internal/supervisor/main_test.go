package supervisor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// plays maps the name of each test plugin to its main function. Other test
// files add entries.
var plays = map[string]func(){
	"sticky": func() { server.Serve(sticky.Assignor{}) },
	"prints": func() {
		fmt.Println("hello from before the handshake")
		fmt.Print("and no end of line")
		server.Serve(sticky.Assignor{})
	},
}

func TestMain(m *testing.M) { plugintest.Main(m, plays) }

// A failure stands in for plugin.Error.
type failure struct {
	plugin, op string
	cause      error
	output     string
}

func newFailure(plugin, op string, cause error, output string) error {
	return &failure{plugin: plugin, op: op, cause: cause, output: output}
}

func (f *failure) Unwrap() error { return f.cause }

func (f *failure) Error() string {
	text := fmt.Sprintf("plugin %s: %s: %v", f.plugin, f.op, f.cause)
	if tail := strings.TrimSpace(f.output); tail != "" {
		text += "; it wrote: " + strings.ReplaceAll(tail, "\n", " | ")
	}
	return text
}
