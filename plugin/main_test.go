package plugin

import (
	"testing"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
)

func TestMain(m *testing.M) {
	plugintest.Main(m, map[string]func(){"sticky": func() { Serve(sticky.Assignor{}) }})
}
