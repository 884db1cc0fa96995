package docgen

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// TestLinks checks that the relative links and images in all Markdown files
// point to existing files and anchors.
func TestLinks(t *testing.T) {
	pages := readPages(t)
	found := 0
	for name, p := range pages {
		found += len(p.links)
		for _, l := range p.links {
			if err := l.check(pages); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if found == 0 {
		t.Error("found no links, want some")
	}
}

// Users have copied alerts that link to troubleshooting.md, so its path and its
// released anchors must never change.
func TestTroubleshootingAnchors(t *testing.T) {
	released := []string{
		"troubleshooting",
		"rebalances-do-not-end",
		"one-member-has-all-the-work",
		"records-came-twice",
		"a-group-is-down",
		"a-group-falls-behind",
		"records-are-given-up",
		"a-partition-is-not-read",
		"the-policy-is-not-in-effect",
		"a-sentinel-fails",
		"a-deploy-is-slow",
	}
	pages := readPages(t)
	for _, id := range released {
		l := link{"docs/troubleshooting.md", id}
		if err := l.check(pages); err != nil {
			t.Errorf("%v; want it kept, because users' alerts link there", err)
		}
	}
}

// TestIndex checks that docs/README.md links to every page in docs and in the
// repository root. Generated pages are listed in their own generated index.
func TestIndex(t *testing.T) {
	const index, reference = "docs/README.md", "docs/reference/commands/README.md"
	pages := readPages(t)
	listed := map[string]bool{index: true}
	for _, l := range slices.Concat(pages[index].links, pages[reference].links) {
		listed[l.file] = true
	}
	for name := range pages {
		if (strings.HasPrefix(name, "docs/") || path.Dir(name) == ".") && !listed[name] {
			t.Errorf("%s does not link to %s, want every page listed", index, name)
		}
	}
}

type page struct {
	anchors []string
	links   []link
}

// A link's file is relative to the repository root.
type link struct{ file, anchor string }

// check returns an error if the link's file or anchor is missing.
func (l link) check(pages map[string]*page) error {
	if _, err := os.Stat(path.Join(top, l.file)); err != nil {
		return fmt.Errorf("%s is missing, want an existing file", l.file)
	}
	to := pages[l.file]
	if to != nil && l.anchor != "" && !slices.Contains(to.anchors, l.anchor) {
		return fmt.Errorf("%s#%s is missing, want one of %v", l.file, l.anchor, to.anchors)
	}
	return nil
}

func readPages(t *testing.T) map[string]*page {
	parser := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser()
	pages := map[string]*page{}
	for _, name := range files(t, ".md") {
		source, err := os.ReadFile(path.Join(top, name))
		must(t, err)
		p := &page{}
		visit(parser.Parse(text.NewReader(source)), func(node ast.Node) {
			switch node := node.(type) {
			case *ast.Heading:
				p.addHeading(node, source)
			case *ast.Link:
				p.addLink(t, name, node.Destination)
			case *ast.Image:
				p.addLink(t, name, node.Destination)
			}
		})
		pages[name] = p
	}
	return pages
}

func visit(node ast.Node, f func(ast.Node)) {
	f(node)
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		visit(child, f)
	}
}

func (p *page) addHeading(heading ast.Node, source []byte) {
	title := ""
	visit(heading, func(node ast.Node) {
		if part, ok := node.(*ast.Text); ok {
			title += string(part.Segment.Value(source))
		}
	})
	id := anchor(title)
	for n := 1; slices.Contains(p.anchors, id); n++ {
		id = fmt.Sprintf("%s-%d", anchor(title), n)
	}
	p.anchors = append(p.anchors, id)
}

func (p *page) addLink(t *testing.T, from string, destination []byte) {
	switch u, err := url.Parse(string(destination)); {
	case err != nil:
		t.Errorf("%s: %v", from, err)
	case u.IsAbs():
	case u.Path == "":
		p.links = append(p.links, link{from, u.Fragment})
	default:
		p.links = append(p.links, link{path.Join(path.Dir(from), u.Path), u.Fragment})
	}
}

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// anchor returns the anchor that GitHub generates for a heading.
func anchor(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}
