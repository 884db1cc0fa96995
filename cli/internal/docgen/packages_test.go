package docgen

import (
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Each public package needs an overview, and a runnable example that users can
// copy.
func TestPackages(t *testing.T) {
	for _, p := range publicPackages(t) {
		if !strings.HasPrefix(p.Doc, "Package "+p.Name+" ") {
			t.Errorf("%s has no overview that begins with \"Package %s\"", p.ImportPath, p.Name)
		}
		if !slices.ContainsFunc(examples(p), runnable) {
			t.Errorf("%s needs an Example with an Output comment, in package %s_test, that uses no internal package and no other test file", p.ImportPath, p.Name)
		}
	}
}

func runnable(e *doc.Example) bool {
	if e.Output == "" || e.Play == nil {
		return false
	}
	for node := range ast.Preorder(e.Play) {
		if i, ok := node.(*ast.ImportSpec); ok && strings.Contains(i.Path.Value, "/internal/") {
			return false
		}
	}
	return true
}

func examples(p *doc.Package) []*doc.Example {
	list, funcs := slices.Clone(p.Examples), p.Funcs
	for _, typ := range p.Types {
		list, funcs = append(list, typ.Examples...), slices.Concat(funcs, typ.Funcs, typ.Methods)
	}
	for _, f := range funcs {
		list = append(list, f.Examples...)
	}
	return list
}

// positions locates the declarations that publicPackages returns.
var positions = token.NewFileSet()

// publicPackages parses the importable packages of all modules. Like
// pkg.go.dev, it selects the files for Linux.
func publicPackages(t *testing.T) (list []*doc.Package) {
	// The databases directory holds only tests of package sqlstate.
	private := regexp.MustCompile(`(^|/)(internal|testdata|examples|databases)/`)
	var dirs []string
	for _, file := range files(t, ".go") {
		if !private.MatchString(file) && !strings.HasSuffix(file, "_test.go") {
			dirs = append(dirs, path.Dir(file))
		}
	}
	slices.Sort(dirs)
	linux := build.Default
	linux.GOOS = "linux"
	for _, dir := range slices.Compact(dirs) {
		found, err := linux.ImportDir(path.Join(top, dir), 0)
		must(t, err)
		if found.IsCommand() || slices.Equal(found.GoFiles, []string{"doc.go"}) { // nothing to import
			continue
		}
		var parsed []*ast.File
		for _, name := range slices.Concat(found.GoFiles, found.XTestGoFiles) {
			file, err := parser.ParseFile(positions, path.Join(top, dir, name), nil, parser.ParseComments)
			must(t, err)
			parsed = append(parsed, file)
		}
		p, err := doc.NewFromFiles(positions, parsed, module+dir)
		must(t, err)
		list = append(list, p)
	}
	return list
}

// files lists the files whose names end in suffix, relative to the repository
// root. It does not use Git, so that it also works in an exported tree.
func files(t *testing.T, suffix string) (list []string) {
	must(t, fs.WalkDir(os.DirFS(top), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir() && !isSourceFolder(d.Name()):
			return fs.SkipDir
		case d.Type().IsRegular() && strings.HasSuffix(name, suffix):
			list = append(list, name)
		}
		return nil
	}))
	if len(list) == 0 {
		t.Fatalf("found no files named *%s, want some", suffix)
	}
	return list
}

// isSourceFolder is false for the folders that tools and builds create.
func isSourceFolder(name string) bool {
	if strings.HasPrefix(name, ".") {
		return name == ".ci" || name == ".github"
	}
	return !slices.Contains([]string{"node_modules", "__pycache__", "dist", "target"}, name)
}
