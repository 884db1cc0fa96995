package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

const testPage = "docs/development/licenses.md"

// repository creates a test repository with one dependency, which contains the
// given files. The repository's assignctl imports the dependency's package
// "sub".
func repository(t *testing.T, files map[string]string) string {
	tree := fstest.MapFS{
		"go.mod":                  {Data: []byte("module " + project + "\ngo 1.27\nrequire example.com/dep v1.2.3\nreplace example.com/dep => ./testdata/dep\n")},
		"cmd/assignctl/main.go":   {Data: []byte("package main\nimport _ \"example.com/dep/sub\"\n")},
		testPage:                  {Data: []byte("Intro\n")},
		"testdata/dep/go.mod":     {Data: []byte("module example.com/dep\n")},
		"testdata/dep/sub/sub.go": {Data: []byte("package sub\n")},
	}
	for name, text := range files {
		tree["testdata/dep/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	return root
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRefused(t *testing.T) {
	apache := read(t, "../../LICENSE")
	for want, files := range map[string]map[string]string{
		"no licence file":    {"NOTICE": "Made by somebody."},
		"is a known licence": {"LICENSE": "For private use only."},
		"GPL-3.0":            {"LICENSE": apache, "sub/COPYING": "https://www.opensource.org/licenses/gpl-3.0"},
		"MPL-2.0":            {"LICENSE": "https://opensource.org/licenses/MPL-2.0"},
	} {
		if err := run(repository(t, files), true, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestPage(t *testing.T) {
	root := repository(t, map[string]string{"LICENSE": read(t, "../../LICENSE")})
	if err := run(root, false, ""); err == nil || !strings.Contains(err.Error(), "out of date") {
		t.Errorf("a page without the dependency: %v", err)
	}
	for _, update := range []bool{true, false} {
		if err := run(root, update, ""); err != nil {
			t.Fatal(err)
		}
	}
	want := "Intro\n" + heading + "| example.com/dep | Apache-2.0 | assignctl |\n"
	if got := read(t, filepath.Join(root, testPage)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTexts(t *testing.T) {
	root := repository(t, map[string]string{"LICENSE": "outer", "NOTICE": "credit", "sub/LICENSE.txt": "inner"})
	file := filepath.Join(root, "texts")
	if err := run(root, false, file); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"The Go Authors", "example.com/dep@v1.2.3: LICENSE\n\nouter", ": NOTICE\n\ncredit", ": sub/LICENSE.txt\n\ninner"} {
		if !strings.Contains(read(t, file), want) {
			t.Errorf("the texts lack %q", want)
		}
	}
}
