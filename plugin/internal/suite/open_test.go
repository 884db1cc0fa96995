package suite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

func TestOpenRefusesMissingLockOrFolder(t *testing.T) {
	missing := filepath.Join(plugintest.Folder(t), plugin.DefaultLock)
	_, err := plugin.Open(plugin.Config{Lock: missing})
	if !errors.Is(err, plugin.ErrNotLocked) || !strings.Contains(err.Error(), "assignctl plugin lock") {
		t.Errorf("Open of a missing file = %v, want ErrNotLocked with the command that locks", err)
	}

	if err := os.Mkdir(missing, 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := plugin.Open(plugin.Config{Lock: missing}); !errors.Is(err, plugin.ErrUnsafe) {
		t.Errorf("Open of a folder = %v, want ErrUnsafe", err)
	}
}

func TestOpenRefusesMalformedLock(t *testing.T) {
	path := filepath.Join(plugintest.Folder(t), plugin.DefaultLock)
	plugintest.Write(t, path, "hello", 0o644)

	if _, err := plugin.Open(plugin.Config{Lock: path}); !errors.Is(err, plugin.ErrLock) {
		t.Errorf("Open = %v, want ErrLock", err)
	}
}

// Each first mistake with a catalog gets an error with its remedy.
func TestCommonMistakesNameTheRemedy(t *testing.T) {
	dir := t.TempDir()
	lock := &plugin.Lock{}
	lock.Add(plugin.Locked{
		Name: "team", Version: "1.0.0", Protocol: pluginfile.ProtocolVersion, Assignor: "team", Rebalance: "eager",
		SHA256: map[string]string{pluginfile.Platform(): strings.Repeat("0", 64)},
	})
	path := filepath.Join(dir, plugin.DefaultLock)
	err := lock.Write(path)
	if err != nil {
		t.Fatal(err)
	}

	tests := map[string]struct {
		cfg        plugin.Config
		load, want string
	}{
		"folder as the lock": {
			cfg:  plugin.Config{Lock: dir},
			load: "team",
			want: "name the lock file in it, such as " + path,
		},
		"file name": {cfg: plugin.Config{Lock: path}, load: "assignor-team", want: `did you mean "team"?`},
		"typo":      {cfg: plugin.Config{Lock: path}, load: "taem", want: `did you mean "team"?`},
	}

	for name, c := range tests {
		catalog, err := plugin.Open(c.cfg)
		if err == nil {
			_, err = catalog.Load(c.load)
			_ = catalog.Close()
		}

		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: error = %v, want it to contain %q", name, err, c.want)
		}
	}
}
