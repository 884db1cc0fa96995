// Command onestep checks the conventions that golangci-lint cannot: one step on
// each line, failure messages that say what was wanted, and the width of lines.
// It checks all Go files below the current directory, whatever their module or
// build tags, except generated ones. It exits with 1 if it reports anything.
//
// The file .ci/exempt.txt lists the files that are older than a check.
//
//	go run ./internal/lint/onestep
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

// A finding is a line that fails a check.
type finding struct {
	check  string
	line   int
	advice string
}

func main() {
	reports, err := checkTree(os.DirFS("."))
	for _, report := range reports {
		fmt.Fprintln(os.Stderr, report)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "onestep:", err)
	}
	if err != nil || len(reports) > 0 {
		os.Exit(1)
	}
}

// checkTree reports the findings in all Go files of a tree, each as "file:line:
// advice". It skips hidden directories, and those that hold downloads or the
// results of a build.
func checkTree(tree fs.FS) ([]string, error) {
	exempt, err := readExemptions(tree)
	if err != nil {
		return nil, err
	}

	var reports []string
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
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

		findings, err := checkFile(name, source)
		for _, f := range findings {
			if !exempt.use(f.check, name) {
				reports = append(reports, fmt.Sprintf("%s:%d: %s", name, f.line, f.advice))
			}
		}
		return err
	})
	if err != nil {
		return reports, err
	}
	return append(reports, exempt.unused()...), nil
}

func checkFile(name string, source []byte) ([]finding, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}

	inTest := strings.HasSuffix(name, "_test.go")
	findings := checkWidth(string(source), inTest)
	for node := range ast.Preorder(file) {
		add := func(check, advice string) {
			if advice != "" {
				findings = append(findings, finding{check, positions.Position(node.Pos()).Line, advice})
			}
		}
		add("steps", checkSteps(node))
		if inTest {
			add("messages", checkMessage(node))
		}
	}
	return findings, nil
}
