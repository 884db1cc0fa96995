// Command onestep reports lines of Go that take several steps at once. It
// checks all files below the current directory, whatever their module or build
// tags, except generated ones. It exits with 1 if it reports anything.
//
// With -since, it also reports the failure messages that tests have gained since
// that commit, unless they say what was wanted. In the files that are arguments,
// it reports older messages too.
//
//	go run ./internal/lint/onestep [-since COMMIT [FILE...]]
package main

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// maxValues is the most values that one assignment or declaration may list.
// Two allow a swap. The results of one call count as one value.
const maxValues = 2

func main() {
	since := flag.String("since", "", "check the failure messages that this `commit` does not have")
	flag.Parse()
	findings, err := check(*since, flag.Args())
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

func check(since string, strict []string) ([]string, error) {
	if since == "" {
		return checkTree(os.DirFS("."), nil, nil)
	}
	old, err := messagesAt(since)
	if err != nil {
		return nil, err
	}
	return checkTree(os.DirFS("."), old, strict)
}

// checkTree returns the findings in all Go files of a tree. It skips hidden
// directories, and those that hold downloads or the results of a build. No
// message counts as old in the files that strict names.
func checkTree(tree fs.FS, old messages, strict []string) ([]string, error) {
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

		exempt := old
		if slices.Contains(strict, name) {
			exempt = messages{}
		}
		found, err := checkFile(name, source, exempt)
		findings = append(findings, found...)
		return err
	})
	return findings, err
}

// checkFile returns a file's findings, each as "file:line:column: advice". If old
// is nil, it checks no messages.
func checkFile(name string, source []byte, old messages) ([]string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	var findings []string
	for node := range ast.Preorder(file) {
		advice := checkNode(node)
		if old != nil && strings.HasSuffix(name, "_test.go") {
			advice = cmp.Or(advice, checkMessage(node, old))
		}
		if advice != "" {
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
