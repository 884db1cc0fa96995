package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// messages is a set of failure messages.
type messages map[string]bool

// messagesAt returns the failure messages in a commit's tests. They are known by
// their text, so moving or editing the code around one does not make it new.
func messagesAt(commit string) (messages, error) {
	git := exec.Command("git", "archive", commit, "--", "*_test.go")
	git.Stderr = os.Stderr
	archive, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("reading the tests of %s: %w", commit, err)
	}
	return readMessages(tar.NewReader(bytes.NewReader(archive)))
}

func readMessages(archive *tar.Reader) (messages, error) {
	found := messages{}
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), header.Name, archive, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			found[messageOf(node)] = true
		}
	}
}

// checkMessage returns advice for a new failure message that does not say what
// was wanted.
func checkMessage(node ast.Node, old messages) string {
	text := messageOf(node)
	if text == "" || old[text] || strings.Contains(strings.ToLower(text), "want") {
		return ""
	}
	return `say what the test wanted, as in "X = %v, want %v"`
}

// messageOf returns the literal text of a call that fails a test. It is "" for
// other nodes, and for a call such as t.Fatal(err).
func messageOf(node ast.Node) string {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return ""
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !slices.Contains([]string{"Error", "Errorf", "Fatal", "Fatalf"}, method.Sel.Name) || !isTest(method.X) {
		return ""
	}
	var text strings.Builder
	for _, argument := range call.Args {
		for inner := range ast.Preorder(argument) {
			if literal, ok := inner.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				text.WriteString(literal.Value[1 : len(literal.Value)-1])
			}
		}
	}
	return text.String()
}

// isTest goes by the usual names, as the files are not type-checked.
func isTest(receiver ast.Expr) bool {
	if field, ok := receiver.(*ast.SelectorExpr); ok {
		receiver = field.Sel
	}
	name, ok := receiver.(*ast.Ident)
	return ok && slices.Contains([]string{"t", "T", "tb", "TB", "b", "f", "rt"}, name.Name)
}
