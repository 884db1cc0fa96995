package suite

import (
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// plays maps the name of each test plugin to its main function. Other test
// files add entries.
var plays = map[string]func(){
	"sticky":   func() { plugin.Serve(sticky.Assignor{}) },
	"echo":     func() { plugin.Serve(echo{}) },
	"scripted": playScripted,
	"host":     playHost,
	"prints": func() {
		fmt.Println("hello from before the handshake")
		fmt.Print("and no end of line")
		plugin.Serve(sticky.Assignor{})
	},
}

func TestMain(m *testing.M) { plugintest.Main(m, plays) }
