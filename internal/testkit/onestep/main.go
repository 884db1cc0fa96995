// Command onestep reports lines of Go that take several steps at once. It
// checks all files below the current directory, whatever their module or build
// tags, except generated ones. It exits with 1 if it reports anything.
//
//	go run ./internal/testkit/onestep
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strings"
)

// maxValues is the most values that one assignment or declaration may list.
// Two allow a swap. The results of one call count as one value.
const maxValues = 2

func main() {
	findings, err := checkTree(os.DirFS("."))
	for _, finding := range findings {
		fmt.Fprintln(os.Stderr, finding)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "onestep:", err)
	}
	if err != nil || len(findings) > 0 {
		os.Exit(1)
	}
}

// checkTree returns the findings in all Go files of a tree. It skips hidden
// directories, and those that hold downloads or the results of a build.
func checkTree(tree fs.FS) ([]string, error) {
	var findings []string
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" || name == "dist"):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		found, err := checkFile(name, source)
		findings = append(findings, found...)
		return err
	})
	return findings, err
}

// checkFile returns a file's findings, each as "file:line:column: advice".
func checkFile(name string, source []byte) ([]string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	var findings []string
	for node := range ast.Preorder(file) {
		if advice := checkNode(node); advice != "" {
			findings = append(findings, fmt.Sprintf("%s: %s", positions.Position(node.Pos()), advice))
		}
	}
	return findings, nil
}

// checkNode returns advice on how to rewrite a node, or "" if it is fine.
func checkNode(node ast.Node) string {
	switch n := node.(type) {
	case *ast.IfStmt:
		return checkHead("if", n.Init)
	case *ast.SwitchStmt:
		return checkHead("switch", n.Init)
	case *ast.TypeSwitchStmt:
		return checkHead("switch", n.Init)
	case *ast.AssignStmt:
		return checkValues(n.Rhs)
	case *ast.ValueSpec:
		return checkValues(n.Values)
	}
	return ""
}

func checkHead(keyword string, first ast.Stmt) string {
	assignment, ok := first.(*ast.AssignStmt)
	if first == nil || ok && assignment.Tok == token.DEFINE {
		return ""
	}
	return fmt.Sprintf("move the statement in the head of this %s to a line of its own; only := may stay", keyword)
}

func checkValues(values []ast.Expr) string {
	if len(values) <= maxValues {
		return ""
	}
	return fmt.Sprintf("give each of these %d values a line of its own; at most %d may share one",
		len(values), maxValues)
}
