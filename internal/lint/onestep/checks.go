package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxValues is the most values that one assignment or declaration may list.
// Two allow a swap. The results of one call count as one value.
const maxValues = 2

// checkSteps returns advice on how to rewrite a node, or "" if it is fine.
func checkSteps(node ast.Node) string {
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

const maxColumns = 120

var (
	// A struct tag cannot be wrapped.
	structTag = regexp.MustCompile(" `[a-z]+:\".*`$")
	// A test's other lines are tables in raw strings.
	testCode = regexp.MustCompile(`^(\t|//|func |var |const )`)
)

// checkWidth finds the lines that are too wide. A tab is four columns.
func checkWidth(source string, inTest bool) []finding {
	var findings []finding
	for i, line := range strings.Split(source, "\n") {
		columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
		if columns <= maxColumns || structTag.MatchString(line) || inTest && !testCode.MatchString(line) {
			continue
		}
		advice := fmt.Sprintf("wrap this line of %d columns at %d", columns, maxColumns)
		findings = append(findings, finding{"width", i + 1, advice})
	}
	return findings
}
