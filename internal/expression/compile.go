package expression

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/vm"
)

// Limits on an expression; see the package comment.
const (
	MaxSource  = 4096 // length of the expression, in bytes
	MaxNesting = 64   // depth of brackets

	maxNodes   = 1500
	maxText    = 4096 // length of a concatenated string, in bytes
	maxRange   = 1000
	maxPattern = 500 // size of a regular expression, with its repetitions expanded
)

// A Kind is the result type that an expression must have.
type Kind uint8

// The result types.
const (
	Bool   Kind = iota + 1 // true or false
	Number                 // an integer or a float
	Key                    // a number, string or boolean, used for grouping
)

func (k Kind) String() string {
	switch k {
	case Bool:
		return "true or false"
	case Number:
		return "a number"
	}
	return "a number, text or a condition"
}

// A Function is a Go function that expressions may call.
type Function struct {
	Name string
	// Usage is the call syntax shown in errors, such as "number(labels, name,
	// otherwise)".
	Usage string
	// Call receives the environment and arguments that match one of Types. Its
	// running time and result size must be bounded by the arguments' size.
	Call func(env any, arguments ...any) (any, error)
	// Types lists the signatures as nil function values, such as (func(string,
	// float64) float64)(nil).
	Types []any
	// Entry declares that the first two arguments are a map and a key. The
	// function reads only that entry, and handles its absence.
	Entry bool
}

// Options configure [Compile].
type Options struct {
	// Env is a struct that embeds [Env], or a pointer to one. Only its type
	// matters. The fields' expr tags name the variables.
	Env       any
	Want      Kind
	At        Position
	Functions []Function
	Elsewhere []string // variables available only in other expressions; used in error messages
	// FromText is the syntax that error hints suggest for converting text to a
	// number. The default is "float(...)".
	FromText string
	// UniqueKey is the syntax that hints suggest for a [Key] that joins nothing.
	// If it is set, a key is checked as one that joins partitions, and otherwise
	// as one that sorts them into classes.
	UniqueKey string
	Written   Written

	// Inner, if set, names the only variable that may change between any two
	// evaluations. Outer names one that changes only before a call of
	// [Evaluator.OuterChanged]. An evaluator then keeps the results of the loops
	// that do not read Inner.
	Inner, Outer string

	// Assertion makes "a; b" require both conditions. It also makes a "" from a
	// function count as nil, as Missing does for fields.
	Assertion bool

	// Missing reports whether a variable's field holds a placeholder for an
	// unknown value. The ?? operator and comparisons with nil then treat the
	// field as nil. Missing is optional.
	Missing func(env, variable any, field string) bool
	// Measured, if not nil, reports whether a field or map entry is a float64
	// or a bool that must not be guessed. The field is "" for a computed key. If
	// such a value is absent and has no default, reading it fails with
	// [ErrUnmeasured].
	Measured func(holder reflect.Type, field string) bool

	// Checks holds functions that run before a variable or one of its fields is
	// read, by path. An error ends the evaluation. For a field of a list's element,
	// a check gets the element if that is in a variable, and else nil. It does not
	// run if ?? gives such a field a default.
	Checks map[string]func(env, element any) error

	// Counterexample, if not nil, gets the element for which a call of all or none
	// fails, if that makes the whole expression false.
	Counterexample func(env, element any)
}

func (o Options) fromText() string { return cmp.Or(o.FromText, "float(...)") }

// A Program is a compiled expression. It is immutable, so several evaluators
// may run it at once.
type Program struct {
	source  string
	at      Position
	want    Kind
	env     reflect.Type
	program *vm.Program
	reads   map[string]int // number of reads of each path, such as "member.rack"
	inner   map[string]int // per path, the number of reads that only select one of its fields
	through map[string]int // per path, the number of reads by a function with [Function.Entry] set

	optional map[string]bool // paths that are tested for nil
	required map[string]bool // see [Program.Requires]
	needed   []string        // see [Program.FailsWithout]
	literals func() []Literal

	thresholds map[string][]float64 // per path, the number in each comparison with one

	bareCount bool // count is called without a condition
}

// Compile checks and compiles an expression. Any error is an [*Error].
// Compilation finishes within milliseconds, whatever the input.
func Compile(source string, opts Options) (program *Program, err error) {
	// The limits on length and nesting bound the parser's work, so they come
	// before it sees the source.
	if len(source) > MaxSource {
		problem := fmt.Sprintf("the expression is %d bytes long; the limit is %d", len(source), MaxSource)
		return nil, &Error{Position: opts.At, Problem: problem}
	}
	if strings.TrimSpace(source) == "" {
		hint := "expected " + opts.Want.String()
		return nil, &Error{Position: opts.At, Problem: "the expression is empty", Hint: hint}
	}
	if !utf8.ValidString(source) {
		return nil, &Error{Position: opts.At, Problem: "the expression is not valid UTF-8"}
	}
	if e := checkNesting(source, opts.At); e != nil {
		return nil, e
	}

	defer func() {
		if r := recover(); r != nil { // a compiler bug must not crash the program
			program = nil
			err = fault(source, opts.At, 1, 0, fmt.Sprintf("the expression cannot be compiled: %v", r), "")
		}
	}()
	if e := checkPatterns(source, opts.At); e != nil {
		return nil, e
	}

	// The first pass checks the types of the expression as its author wrote it.
	// The second relies on those types to add the run-time checks.
	visitor := &guard{
		reads: map[string]int{}, inner: map[string]int{}, through: map[string]int{}, hosts: map[string]Function{},
		optional: map[string]bool{}, declared: map[string]bool{}, seen: map[ast.Node]bool{},
		guarded: map[string]bool{}, bare: map[ast.Node]string{}, fromText: opts.fromText(),
		thresholds: map[string][]float64{}, needed: map[ast.Node]string{},
	}
	var compiled *vm.Program
	var reading *reader
	lowered := lowerBooleans(source)
	checked, err := expr.Compile(lowered, options(opts, nil)...)
	if err == nil {
		visitor.root = checked.Node().Location()
		visitor.decisive = decisiveLoops(checked.Node())
		reading = read(source, checked.Node(), opts)
		visitor.comparisons = reading.comparisons
		compiled, err = expr.Compile(lowered, options(opts, visitor)...)
	}

	var known *file.Error
	switch {
	case errors.As(err, &known):
		problem, hint := explainAt(source, known, opts)
		hint = cmp.Or(keyHint(source, known.From, fields(reflect.TypeOf(opts.Env))), hint)
		return nil, fault(source, opts.At, known.Line, known.Column, problem, hint)
	case err != nil:
		first, _, _ := strings.Cut(err.Error(), "\n") // drop the stack trace
		return nil, fault(source, opts.At, 1, 0, "the expression cannot be compiled: "+first, "")
	case visitor.problem != "":
		line, column := place(source, visitor.offset)
		return nil, fault(source, opts.At, line, column, visitor.problem, visitor.hint)
	}
	if e := checkResult(checked.Node(), source, opts, 1, 0); e != nil {
		return nil, e
	}
	if reading.refusal != nil {
		return nil, reading.refusal
	}

	required := map[string]bool{}
	for _, path := range visitor.bare {
		required[path] = !visitor.guarded[path]
	}
	return &Program{
		source: source, at: opts.At, want: opts.Want, env: reflect.TypeOf(opts.Env), program: compiled,
		reads: visitor.reads, inner: visitor.inner, through: visitor.through, optional: visitor.optional,
		literals:   sync.OnceValue(func() []Literal { return findLiterals(lowered) }),
		required:   required,
		needed:     slices.Sorted(maps.Values(visitor.needed)),
		thresholds: visitor.thresholds,
		bareCount:  visitor.bareCount,
	}, nil
}

// LooksAt reports whether the result can depend on path. A path names a
// variable ("member"), a field ("partition.number") or a map entry
// ("member.labels.tier").
func (p *Program) LooksAt(path string) bool {
	return p.reads[path] > 0 || p.usesWhole(path)
}

// usesWhole reports whether a value that encloses path is used as a whole.
func (p *Program) usesWhole(path string) bool {
	for i, r := range path {
		if r == '.' && p.reads[path[:i]] > p.inner[path[:i]] {
			return true
		}
	}
	return false
}

// Entries returns the sorted fields or map keys that the expression reads below
// a path. For member.labels.tier, Entries("member.labels") returns "tier".
// Computed keys are not included.
func (p *Program) Entries(of string) []string {
	var names []string
	for path := range p.reads {
		if name, ok := strings.CutPrefix(path, of+"."); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Needs reports whether the expression reads a map entry by name without
// handling its absence. An expression handles absence by testing for nil, or by
// calling a function with [Function.Entry] set. Uses of the whole map do not
// count.
func (p *Program) Needs(path string) bool {
	return p.reads[path] > p.through[path] && !p.Optional(path)
}

// Optional reports whether the expression tests a value for nil, and so
// handles its absence itself.
func (p *Program) Optional(path string) bool { return p.optional[path] }

// Requires reports whether the expression reads exactly this path somewhere
// without ??, and never tests its presence. A computed key counts for its map.
func (p *Program) Requires(path string) bool { return p.required[path] }

// FailsWithout reports whether every evaluation reads the field or map entry of
// that name as a value of [Options.Measured], and so fails if it is absent.
func (p *Program) FailsWithout(name string) bool { return slices.Contains(p.needed, name) }

// checkNesting limits the depth of brackets before the recursive parser runs.
func checkNesting(source string, at Position) *Error {
	var n nesting
	for i, r := range source {
		n.read(r)
		if n.brackets > MaxNesting {
			line, column := place(source, utf8.RuneCountInString(source[:i]))
			return fault(source, at, line, column, fmt.Sprintf("brackets are nested more than %d deep", MaxNesting), "")
		}
	}
	return nil
}

// place converts a character offset to a 1-based line and a 0-based column.
func place(source string, offset int) (line, column int) {
	line = 1
	for _, r := range source {
		if offset == 0 {
			break
		}
		offset--
		column++
		if r == '\n' {
			line, column = line+1, 0
		}
	}
	return line, column
}

// checkResult checks n's static type, if known, against o.Want. It reports a
// mismatch at line and column, or at the offending branch.
func checkResult(n ast.Node, source string, o Options, line, column int) error {
	branches := []ast.Node{}
	switch node := n.(type) {
	case *ast.ConditionalNode:
		branches = append(branches, node.Exp1, node.Exp2)
	case *ast.BinaryNode:
		if node.Operator == "??" {
			branches = append(branches, node.Left, node.Right)
		}
	case *ast.VariableDeclaratorNode:
		branches = append(branches, node.Expr)
	case *ast.SequenceNode:
		branches = append(branches, node.Nodes[len(node.Nodes)-1])
	}
	for _, b := range branches {
		line, column := place(source, b.Location().From)
		if e := checkResult(b, source, o, line, column); e != nil {
			return e
		}
	}
	// Other types are checked at run time.
	if t := n.Type(); len(branches) == 0 && t != nil && t.Kind() != reflect.Interface {
		if problem, hint := o.Want.check(t, o.fromText()); problem != "" {
			return fault(source, o.At, line, column, problem, hint)
		}
	}
	return nil
}

// check returns a problem and a hint if t is not a valid result type for k.
func (k Kind) check(t reflect.Type, fromText string) (problem, hint string) {
	number := isNumber(t)
	switch {
	case k == Number && number, k == Bool && t.Kind() == reflect.Bool:
		return "", ""
	case k == Key && (number || t.Kind() == reflect.Bool || t.Kind() == reflect.String):
		return "", ""
	}
	problem = fmt.Sprintf("expected %s, got %s", k, typeName(t))
	switch {
	case k == Number && t.Kind() == reflect.Bool:
		hint = "did you mean (...) ? 1 : 0?"
	case k == Number && t.Kind() == reflect.String:
		hint = "did you mean " + fromText + "?"
	case k == Bool && number:
		hint = "did you mean (...) > 0?"
	case k == Bool && t.Kind() == reflect.String:
		hint = "use a comparison, as in (...) == \"x\""
	}
	return problem, hint
}

func isNumber(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Float32, reflect.Float64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return true
	}
	return false
}

func isScalar(t reflect.Type) bool {
	return t != nil && (isNumber(t) || t.Kind() == reflect.String || t.Kind() == reflect.Bool)
}

// typeName returns the name of a type for error messages.
func typeName(t reflect.Type) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.Bool:
		return "a boolean"
	case isNumber(t):
		return "a number"
	case t.Kind() == reflect.String:
		return "text"
	case t.Kind() == reflect.Slice:
		return "a list"
	case t.Kind() == reflect.Map:
		return "a mapping"
	case t.Kind() == reflect.Struct:
		return "an object"
	}
	return t.String()
}
