package main

import (
	"fmt"
	"go/ast"
	"go/token"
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
