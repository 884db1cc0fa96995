//go:build python

package python_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
)

func TestBuildBundlesSubpackages(t *testing.T) {
	pythontest.Use(t)
	project := t.TempDir()
	err := os.CopyFS(project, fstest.MapFS{
		"__main__.py":        {Data: []byte("import policy.deep.tiers, namespace.inner.zones")},
		"policy/__init__.py": {}, "policy/deep/__init__.py": {}, "policy/deep/tiers.py": {}, "policy/table.json": {},
		"namespace/inner/zones.py": {}, "venv/pyvenv.cfg": {}, "venv/lib/other.py": {}, "tests/other.py": {},
	})
	if err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(t.TempDir(), "assignor-nested")
	out := pythontest.Run(t, project, "-m", "assignkit_plugin.build", path)

	if strings.Count(out, "not bundled: ") != 2 || !strings.Contains(out, "table.json") {
		t.Errorf("want table.json and tests reported, got\n%s", out)
	}
	pythontest.Alone(t, t.TempDir(), path)
	if list := pythontest.Alone(t, project, "-m", "zipfile", "-l", path); strings.Contains(list, "other.py") {
		t.Errorf("the plugin contains\n%s\nwant no other.py", list)
	}
}
