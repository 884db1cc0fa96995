package docgen

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// configuration matches the names of types that users fill in.
var configuration = regexp.MustCompile(`(Config|Options|Assignor)$|^(Sentinel|Signals|Start)$`)

// optionsPage documents each configuration struct, followed by the types of its
// fields.
func optionsPage(t *testing.T) string {
	var contents, sections strings.Builder
	var packages []*options
	targets := linkTargets{}
	for _, p := range publicPackages(t) {
		o := &options{t: t, pkg: p, page: &sections, targets: targets}
		for _, typ := range p.Types {
			if configuration.MatchString(typ.Name) {
				o.add(typ)
			}
		}
		targets.addPackage(p, o.listed)
		packages = append(packages, o)
	}
	for _, o := range packages {
		var links []string
		for _, typ := range o.listed {
			o.writeSection(typ)
			links = append(links, o.link(typ.Name, typ))
		}
		if links != nil {
			contents.WriteString(row("`"+strings.TrimPrefix(o.pkg.ImportPath, module)+"`", strings.Join(links, ", ")))
		}
	}
	return "# Options\n\nThe fields of every public configuration struct. " +
		"The zero value selects the default. \"0: 45 s\" means a default of 45 seconds.\n\n" +
		"A link to one of assignkit's names leads to its section here, or else to its source file. " +
		"To read the whole API, run `go doc` in the clone, as in `go doc ./consumer Consumer.Run` " +
		"or `go doc -all ./strategy`.\n\n" +
		"| package | types |\n|---|---|\n" + contents.String() + sections.String()
}

// options writes the sections about one package.
type options struct {
	t       *testing.T
	pkg     *doc.Package
	page    *strings.Builder
	listed  []*doc.Type
	targets linkTargets // of all packages
}

// add lists a type, and then the types of its fields.
func (o *options) add(typ *doc.Type) {
	if !listable(typ) || slices.Contains(o.listed, typ) {
		return
	}
	o.listed = append(o.listed, typ)
	for _, f := range fields(typ) {
		if part := o.lookup(f.Type); part != nil {
			o.add(part)
		}
	}
}

func (o *options) writeSection(typ *doc.Type) {
	fmt.Fprintf(o.page, "\n## %s\n\n%s\n", sectionTitle(o.pkg, typ), o.markdown(typ.Doc))
	if len(typ.Consts) > 0 {
		o.values(typ)
		return
	}
	o.page.WriteString("| field | type | meaning |\n|---|---|---|\n")
	for _, f := range fields(typ) {
		kind, meaning := "`"+types.ExprString(f.Type)+"`", f.Doc.Text()+f.Comment.Text()
		if part := o.lookup(f.Type); part != nil {
			kind = o.link(kind, part)
		}
		if meaning == "" {
			o.t.Errorf("%s: field %s has no comment, want one", sectionTitle(o.pkg, typ), names(f.Names))
		}
		o.page.WriteString(row(names(f.Names), kind, o.markdown(meaning)))
	}
}

func (o *options) values(typ *doc.Type) {
	o.page.WriteString("| value | meaning |\n|---|---|\n")
	for _, group := range typ.Consts {
		for _, spec := range group.Decl.Specs {
			v := spec.(*ast.ValueSpec)
			o.page.WriteString(row(names(v.Names), o.markdown(v.Doc.Text()+v.Comment.Text())))
		}
	}
}

// lookup returns the type of a field, or of the field's elements. It returns
// nil if that type gets no section on the page.
func (o *options) lookup(of ast.Expr) *doc.Type {
	for _, typ := range o.pkg.Types {
		if typ.Name == strings.TrimLeft(types.ExprString(of), "[]*") && listable(typ) {
			return typ
		}
	}
	return nil
}

func sectionTitle(p *doc.Package, typ *doc.Type) string {
	return strings.TrimPrefix(p.ImportPath, module) + "." + typ.Name
}

func (o *options) link(text string, to *doc.Type) string {
	return "[" + text + "](#" + anchor(sectionTitle(o.pkg, to)) + ")"
}

func listable(typ *doc.Type) bool { return len(fields(typ)) > 0 || len(typ.Consts) > 0 }

func fields(typ *doc.Type) []*ast.Field {
	if s, ok := typ.Decl.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType); ok {
		return s.Fields.List
	}
	return nil
}

func names(idents []*ast.Ident) string {
	var list []string
	for _, id := range idents {
		list = append(list, "`"+id.Name+"`")
	}
	return strings.Join(list, ", ")
}

// markdown converts a doc comment.
func (o *options) markdown(text string) string {
	printer := o.pkg.Printer()
	printer.HeadingID = func(*comment.Heading) string { return "" }
	printer.DocLinkURL = o.docLinkURL
	return string(printer.Markdown(o.pkg.Parser().Parse(text)))
}

// docLinkURL leads to pkg.go.dev only for other modules, which are published.
func (o *options) docLinkURL(link *comment.DocLink) string {
	to := symbol{cmp.Or(link.ImportPath, o.pkg.ImportPath), link.Recv, link.Name}
	if !strings.HasPrefix(to.importPath, module) {
		return link.DefaultURL("https://pkg.go.dev")
	}
	url, ok := o.targets[to]
	if !ok {
		o.t.Errorf("a comment in %s links to %v, want a name in a public package", o.pkg.ImportPath, to)
	}
	return url
}
