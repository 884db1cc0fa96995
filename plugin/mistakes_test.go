package plugin

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// Each first mistake with a catalog gets an error with its remedy.
func TestCommonMistakesNameTheRemedy(t *testing.T) {
	dir := t.TempDir()
	lock := &Lock{}
	lock.Add(Locked{
		Name: "team", Version: "1.0.0", Protocol: ProtocolVersion, Assignor: "team", Rebalance: "eager",
		SHA256: map[string]string{Platform(): strings.Repeat("0", 64)},
	})
	path := filepath.Join(dir, DefaultLock)
	err := lock.Write(path)
	if err != nil {
		t.Fatal(err)
	}

	tests := map[string]struct {
		cfg        Config
		load, want string
	}{
		"folder as the lock": {
			cfg:  Config{Lock: dir},
			load: "team",
			want: "name the lock file in it, such as " + path,
		},
		"file name": {cfg: Config{Lock: path}, load: "assignor-team", want: `did you mean "team"?`},
		"typo":      {cfg: Config{Lock: path}, load: "taem", want: `did you mean "team"?`},
	}

	for name, c := range tests {
		catalog, err := Open(c.cfg)
		if err == nil {
			_, err = catalog.Load(c.load)
			_ = catalog.Close()
		}

		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: error = %v, want it to contain %q", name, err, c.want)
		}
	}
}
