package docgen

import (
	"bytes"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// pathOrURL includes placeholders, so that a pattern stays in one piece.
	pathOrURL = regexp.MustCompile(`(https?://)?[\w./%*${}-]+(#[\w-]+)?`)
	// ownURL matches a URL of this module or repository on a public host.
	ownURL = regexp.MustCompile(`(https?://([\w.-]+/)*(www\.)?github\.com|pkg\.go\.dev/github\.com` +
		`|raw\.githubusercontent\.com)/assignkit/assignkit\b`)
	// pathPrefix matches a leading "../", "/" or "$VARIABLE/".
	pathPrefix = regexp.MustCompile(`^((\.*|\$[\w{}]+)/)+`)
	// incomplete matches a pattern, or a part of a name that code completes.
	incomplete = regexp.MustCompile(`[%*${}]|-$|^\.md$`)
	escapes    = strings.NewReplacer(`\n`, " ", `\t`, " ")
)

// notPages holds the base names of test inputs, generated output and other
// projects' files.
var notPages = []string{"page.md", "chart.svg", "fenced.md", "half-fenced.md", "benchmark.md", "LICENSE-3RD-PARTY.md"}

// TestMentions checks the references that are not relative Markdown links:
// those in comments, messages, alerts, scripts and the plain text of pages.
func TestMentions(t *testing.T) {
	pages := readPages(t)
	found := map[string]int{} // by the extension of the referring file
	for _, name := range files(t, "") {
		for i, line := range textLines(t, name) {
			for _, l := range mentions(pages, name, line) {
				found[path.Ext(name)]++
				if err := l.check(pages); err != nil {
					t.Errorf("%s:%d: %v", name, i+1, err)
				}
			}
		}
	}
	for _, extension := range []string{".go", ".md", ".yaml", ".json", ""} {
		if found[extension] == 0 {
			t.Errorf("found no reference in files with the extension %q, want some", extension)
		}
	}
}

// The module and its repository are not published, so links to them are dead.
func TestNoLinkNeedsPublication(t *testing.T) {
	for _, name := range files(t, "") {
		for i, line := range textLines(t, name) {
			if needsPublication(line) {
				t.Errorf("%s:%d links to %s, want a path in the clone", name, i+1, ownURL.FindString(line))
			}
		}
	}
}

func TestOwnURLSyntax(t *testing.T) {
	for line, want := range map[string]bool{
		"[Run](https://pkg.go.dev/github.com/assignkit/assignkit/bench#Run)":     true,
		"// See pkg.go.dev/github.com/assignkit/assignkit.":                      true,
		"url: https://github.com/assignkit/assignkit/blob/main/README.md":        true,
		"git clone https://github.com/assignkit/assignkit.git":                   true,
		"https://raw.githubusercontent.com/assignkit/assignkit/main/LICENSE":     true,
		"git config url.URL.insteadOf https://github.com/assignkit/assignkit":    false,
		"go doc github.com/assignkit/assignkit/strategy":                         false,
		"[sarama.Config](https://pkg.go.dev/github.com/IBM/sarama#Config) holds": false,
	} {
		if got := needsPublication(line); got != want {
			t.Errorf("needsPublication(%q) = %t, want %t", line, got, want)
		}
	}
}

// needsPublication reports whether a line has a public URL of this project.
// Git's insteadOf setting is exempt, because it redirects that URL.
func needsPublication(line string) bool {
	if !strings.Contains(line, "/assignkit/assignkit") || strings.Contains(line, "insteadOf") {
		return false
	}
	return ownURL.MatchString(line)
}

func TestMentionSyntax(t *testing.T) {
	pages := map[string]*page{"README.md": {}, "a/README.md": {}, "docs/b/c.md": {}}
	tests := []struct {
		from, line string
		want       []link
	}{
		{"a/x.go", "// See docs/gone.md#why.", []link{{"docs/gone.md", "why"}}},
		{"a/x.go", `"../docs/b/c.md,gone.md"`, []link{{"docs/b/c.md", ""}, {"gone.md", ""}}},
		{"a/X.java", "// See README.md.", []link{{"a/README.md", ""}}},
		{"b/x.py", "# See README.md and c.md#d", []link{{"README.md", ""}, {"docs/b/c.md", "d"}}},
		{"run", `printf '\ndocs/b' "$PWD/docs/e.svg"`, []link{{"docs/b", ""}, {"docs/e.svg", ""}}},
		{"x.yaml", "runbook_url: docs/b/c.md#d", []link{{"docs/b/c.md", "d"}}},
		{"x.md", "`docs/gone.md`, or your notes.md", []link{{"docs/gone.md", ""}}},
		{"x.go", "https://example.com/docs/a.md", nil},
		{"x.go", `"docs/from-%s.md", "docs/from-" + name + ".md", "*.md"`, nil},
	}
	for _, test := range tests {
		got := mentions(pages, test.from, test.line)
		if !slices.Equal(got, test.want) {
			t.Errorf("mentions in %s of %q = %v, want %v", test.from, test.line, got, test.want)
		}
	}
}

// textLines returns the lines of a file. It returns none for a binary file, for
// the licence texts that a release collects, and for this file's own examples.
func textLines(t *testing.T, name string) []string {
	if name == "THIRD_PARTY_LICENSES.txt" || name == "cli/internal/docgen/mentions_test.go" {
		return nil
	}
	source, err := os.ReadFile(path.Join(top, name))
	must(t, err)
	if bytes.IndexByte(source, 0) >= 0 {
		return nil
	}
	return strings.Split(string(source), "\n")
}

// mentions returns the references in a line of the file from.
func mentions(pages map[string]*page, from, line string) (links []link) {
	if !strings.Contains(line, "docs/") && !strings.Contains(line, ".md") {
		return nil // most lines need no regular expression
	}
	for _, word := range pathOrURL.FindAllString(escapes.Replace(line), -1) {
		word = strings.TrimRight(word, ".}")
		if l, ok := parseMention(pages, from, word); ok {
			links = append(links, l)
		}
	}
	return links
}

// parseMention recognises a path in docs and, outside Markdown, the name of any
// page.
func parseMention(pages map[string]*page, from, word string) (link, bool) {
	if strings.Contains(word, "://") {
		return link{}, false
	}
	written, fragment, _ := strings.Cut(word, "#")
	file := pathPrefix.ReplaceAllString(written, "")
	switch {
	case incomplete.MatchString(file) || slices.Contains(notPages, path.Base(file)):
		return link{}, false
	case strings.HasPrefix(file, "docs/"):
		return link{file, fragment}, true
	case path.Ext(file) == ".md" && path.Ext(from) != ".md":
		return link{findPage(pages, from, written), fragment}, true
	}
	return link{}, false
}

// findPage looks for a page beside the file from, then at the repository root,
// and then in any folder. If there is none, it returns the path at the root.
func findPage(pages map[string]*page, from, written string) string {
	beside := path.Join(path.Dir(from), written)
	if pages[beside] != nil {
		return beside
	}
	file := pathPrefix.ReplaceAllString(written, "")
	if pages[file] != nil {
		return file
	}
	for _, name := range slices.Sorted(maps.Keys(pages)) {
		if strings.HasSuffix(name, "/"+file) {
			return name
		}
	}
	return file
}
