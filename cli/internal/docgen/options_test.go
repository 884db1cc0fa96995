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
var configuration = regexp.MustCompile(`(Config|Options|Assignor)$|^(Sentinel|Start)$`)

// optionsPage documents each configuration struct, followed by the types of its
// fields.
func optionsPage(t *testing.T) string {
	var contents, sections strings.Builder
	for _, p := range publicPackages(t) {
		o := &options{t: t, pkg: p, page: &sections}
		for _, typ := range p.Types {
			if configuration.MatchString(typ.Name) {
				o.add(typ)
			}
		}
		var links []string
		for _, typ := range o.listed {
			links = append(links, o.link(typ.Name, typ))
		}
		if links != nil {
			contents.WriteString(row("`"+strings.TrimPrefix(p.ImportPath, module)+"`", strings.Join(links, ", ")))
		}
	}
	return "# Options\n\nThe fields of every public configuration struct. " +
		"The zero value selects the default. \"0: 45 s\" means a default of 45 seconds.\n\n" +
		"| package | types |\n|---|---|\n" + contents.String() + sections.String()
}

// options writes the sections about one package.
type options struct {
	t      *testing.T
	pkg    *doc.Package
	page   *strings.Builder
	listed []*doc.Type
}

func (o *options) add(typ *doc.Type) {
	if !listable(typ) || slices.Contains(o.listed, typ) {
		return
	}
	o.listed = append(o.listed, typ)
	fmt.Fprintf(o.page, "\n## %s\n\n%s\n", o.title(typ), o.markdown(typ.Doc))
	if len(typ.Consts) > 0 {
		o.values(typ)
		return
	}
	o.page.WriteString("| field | type | meaning |\n|---|---|---|\n")
	var parts []*doc.Type
	for _, f := range fields(typ) {
		kind, meaning := "`"+types.ExprString(f.Type)+"`", f.Doc.Text()+f.Comment.Text()
		if part := o.lookup(f.Type); part != nil {
			parts = append(parts, part)
			kind = o.link(kind, part)
		}
		if meaning == "" {
			o.t.Errorf("%s: field %s has no comment", o.title(typ), names(f.Names))
		}
		o.page.WriteString(row(names(f.Names), kind, o.markdown(meaning)))
	}
	for _, part := range parts {
		o.add(part)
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

func (o *options) title(typ *doc.Type) string {
	return strings.TrimPrefix(o.pkg.ImportPath, module) + "." + typ.Name
}

func (o *options) link(text string, to *doc.Type) string {
	return "[" + text + "](#" + anchor(o.title(to)) + ")"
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

// markdown converts a doc comment. Its links to declarations lead to pkg.go.dev.
func (o *options) markdown(text string) string {
	printer := o.pkg.Printer()
	printer.HeadingID = func(*comment.Heading) string { return "" }
	printer.DocLinkURL = func(link *comment.DocLink) string {
		link.ImportPath = cmp.Or(link.ImportPath, o.pkg.ImportPath)
		return link.DefaultURL("https://pkg.go.dev")
	}
	return string(printer.Markdown(o.pkg.Parser().Parse(text)))
}
