package expression

import (
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// lowerBooleans converts spellings such as True and FALSE, which YAML and
// Python users expect, to lower case. Source positions do not change. Fields
// and variables declared with "let" keep their names.
func lowerBooleans(source string) string {
	tree, err := parser.Parse(source)
	if err != nil {
		return source // the compiler reports the syntax error
	}
	found := identifiers{declared: map[string]bool{}}
	ast.Walk(&tree.Node, &found)
	text := []rune(source)
	for _, n := range found.used {
		if lower := strings.ToLower(n.Value); (lower == "true" || lower == "false") && !found.declared[n.Value] {
			copy(text[n.Location().From:], []rune(lower))
		}
	}
	return string(text)
}

type identifiers struct {
	used     []*ast.IdentifierNode
	declared map[string]bool
}

// Visit implements [ast.Visitor].
func (v *identifiers) Visit(n *ast.Node) {
	switch node := (*n).(type) {
	case *ast.IdentifierNode:
		v.used = append(v.used, node)
	case *ast.VariableDeclaratorNode:
		v.declared[node.Name] = true
	}
}
