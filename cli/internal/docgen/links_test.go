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
	for name, p := range pages {
		for _, l := range p.links {
			if _, err := os.Stat(path.Join(top, l.file)); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, l.file)
			} else if to := pages[l.file]; to != nil && l.anchor != "" && !slices.Contains(to.anchors, l.anchor) {
				t.Errorf("%s links to %s#%s; that page has %v", name, l.file, l.anchor, to.anchors)
			}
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
			t.Errorf("%s does not link to %s", index, name)
		}
	}
}

type page struct {
	anchors []string
	links   []link
}

// A link's file is relative to the repository root.
type link struct{ file, anchor string }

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
