package docgen

import (
	"go/ast"
	"go/doc"
	"go/token"
	"path"
	"slices"
	"strings"
)

// A symbol is what a doc comment links to. Only a field or a method has a
// receiver, and a package has no name.
type symbol struct{ importPath, receiver, name string }

// linkTargets holds a URL for each symbol, relative to the page of options.
type linkTargets map[symbol]string

// addPackage links the listed types, with their fields and constants, to their
// sections. It links the package's other symbols to their source files.
func (l linkTargets) addPackage(p *doc.Package, listed []*doc.Type) {
	l[symbol{p.ImportPath, "", ""}] = path.Join("../..", strings.TrimPrefix(p.ImportPath, module))
	l.addDeclarations(p, p.Funcs, slices.Concat(p.Consts, p.Vars))
	for _, typ := range p.Types {
		l.addDeclarations(p, slices.Concat(typ.Funcs, typ.Methods), slices.Concat(typ.Consts, typ.Vars))
		l.addType(p, typ, sourceURL(typ.Decl.Pos()))
	}
	for _, typ := range listed {
		section := "#" + anchor(sectionTitle(p, typ))
		l.addType(p, typ, section)
		for _, group := range typ.Consts {
			l.addValues(p, group, section)
		}
	}
}

func (l linkTargets) addDeclarations(p *doc.Package, funcs []*doc.Func, values []*doc.Value) {
	for _, f := range funcs {
		receiver, _, _ := strings.Cut(strings.TrimPrefix(f.Recv, "*"), "[")
		l[symbol{p.ImportPath, receiver, f.Name}] = sourceURL(f.Decl.Pos())
	}
	for _, group := range values {
		l.addValues(p, group, sourceURL(group.Decl.Pos()))
	}
}

func (l linkTargets) addValues(p *doc.Package, group *doc.Value, url string) {
	for _, name := range group.Names {
		l[symbol{p.ImportPath, "", name}] = url
	}
}

// addType adds a type, and its fields or its interface's methods.
func (l linkTargets) addType(p *doc.Package, typ *doc.Type, url string) {
	l[symbol{p.ImportPath, "", typ.Name}] = url
	members := fields(typ)
	if i, ok := typ.Decl.Specs[0].(*ast.TypeSpec).Type.(*ast.InterfaceType); ok {
		members = i.Methods.List
	}
	for _, member := range members {
		for _, id := range member.Names {
			l[symbol{p.ImportPath, typ.Name, id.Name}] = url
		}
	}
}

// sourceURL has no line number, so that an edit of code leaves the page alone.
func sourceURL(at token.Pos) string {
	return path.Join("../..", strings.TrimPrefix(positions.File(at).Name(), top))
}
