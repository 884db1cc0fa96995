package metrics_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// TestMain acts as a plugin if the binary runs under a plugin's name.
func TestMain(m *testing.M) {
	if strings.HasPrefix(filepath.Base(os.Args[0]), "assignor-") {
		plugin.Serve(sticky.Assignor{})
		return
	}
	goleak.VerifyTestMain(m)
}
