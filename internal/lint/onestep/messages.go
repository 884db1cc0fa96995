package main

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// checkMessage returns advice for a failure message that does not say what was
// wanted.
func checkMessage(node ast.Node) string {
	text := messageOf(node)
	if text == "" || strings.Contains(strings.ToLower(text), "want") {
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
