package expression

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"
)

// This file finds code that YAML or a comment has removed from an expression.

// Written describes what YAML has removed from an expression.
type Written struct {
	DroppedNot bool   // it began with a "!", which YAML took for a tag
	Unfolded   string // the source with a newline in place of each space that was one, or ""
}

// maxTrials limits the other readings of an expression that are compiled.
const maxTrials = 32

// compiles reports whether another reading of the source is valid too. That
// tells code from prose.
func (r *reader) compiles(source string) bool {
	r.trials++
	if r.trials > maxTrials {
		return false
	}
	_, err := expr.Compile(lowerBooleans(source), options(r.options, nil)...)
	return err == nil
}

// checkNot refuses a dropped "!", unless there is nothing that it could negate.
func (r *reader) checkNot() {
	const problem = `YAML drops the leading "!", so nothing is negated`
	switch {
	case !r.options.Written.DroppedNot:
	case r.compiles("not " + r.source):
		r.refuse(0, problem, "write not "+brief(r.source))
	case r.compiles("not (" + r.source + "\n)"):
		r.refuse(0, problem, "write not ("+brief(r.source)+")")
	case strings.Contains(r.source, "?") || strings.HasPrefix(r.source, "if"):
		r.refuse(0, problem, "write not (...) around the condition")
	}
}

var (
	comments = regexp.MustCompile(`(?s:/\*.*?\*/)|//.*`)

	// These match comments that would compile as divisors. The first is a note
	// anywhere: a date, or nothing. The second explains a number before it: a
	// word, or a calculation with constants.
	anyNote    = regexp.MustCompile(`^\s*(\d{4}([-/]\d\d?){1,2}|(\d\d?[-/]){2}\d{4})?\s*$`)
	numberNote = regexp.MustCompile(`^\s*(\pL+|\d+\s*[-+*^][\d\s().+*/^-]+)\s*$`)
)

// checkComments looks between the tokens, since the lexer skips comments.
func (r *reader) checkComments() {
	if !strings.Contains(r.source, "//") {
		return
	}

	tokens, _ := lexer.Lex(file.NewSource(r.source)) // the source has compiled
	text := []rune(r.source)
	var last lexer.Token
	for _, token := range tokens {
		if token.Kind == lexer.EOF {
			token.From = len(text)
		}
		start := len(string(text[:last.To]))
		gap := string(text[last.To:max(last.To, token.From)])
		for _, at := range comments.FindAllStringIndex(gap, -1) {
			if note, ok := strings.CutPrefix(gap[at[0]:at[1]], "//"); ok {
				ownLine := strings.Contains(gap[:at[0]], "\n")
				r.checkComment(start+at[0], start+at[1], !ownLine && !r.isNote(note, last))
			}
		}
		last = token
	}
}

// isNote reports whether a comment reads as one, even if it would compile.
func (r *reader) isNote(comment string, after lexer.Token) bool {
	isVariable := r.lets[strings.TrimSpace(comment)] != nil
	return anyNote.MatchString(comment) || after.Kind == lexer.Number && numberNote.MatchString(comment) && !isVariable
}

// checkComment checks the // comment between two offsets in bytes.
func (r *reader) checkComment(from, to int, mayDivide bool) {
	before, after := r.source[:from], r.source[to:]
	offset := utf8.RuneCountInString(before)
	if mayDivide && r.compiles(before+"*"+r.source[from+2:to]+after) { // unlike /, * keeps integers
		r.refuse(offset, "// starts a comment, and does not divide",
			"to divide and drop the fraction, write int(a / b); for a comment, write /* ... */")
		return
	}

	if len(r.options.Written.Unfolded) != len(r.source) {
		return
	}
	lines := r.options.Written.Unfolded[from:to]
	code := brief(comments.ReplaceAllString(lines, ""))
	if code != "" && r.compiles(before+lines+after) {
		r.refuse(offset, "YAML joins the lines, so the // comment swallows "+code, "use a | block, or /* ... */")
	}
}

// CheckComment returns an error if the YAML comment after an unquoted
// expression is really the rest of it. A "#" can only stand in brackets or in a
// string, so such a comment closes what the source leaves open.
func CheckComment(source, comment string) error {
	var n nesting
	for _, r := range source {
		n.read(r)
	}
	if comment == "" || !n.isOpen() {
		return nil
	}
	_, err := parser.Parse(source)
	if err == nil { // the bracket or quote is in a comment of the expression's own
		return nil
	}
	for _, r := range comment {
		n.read(r)
		if !n.isOpen() {
			return errors.New(`YAML reads " #" as the start of a comment, which cuts the expression short; ` +
				"quote the whole expression, or put it in a | block")
		}
	}
	return nil
}

// A nesting tracks the open brackets and the open string of an expression.
type nesting struct {
	brackets int
	quote    rune // 0 outside a string
	escaped  bool
}

func (n *nesting) isOpen() bool { return n.brackets > 0 || n.quote != 0 }

func (n *nesting) read(r rune) {
	switch {
	case n.escaped:
		n.escaped = false
	case r == n.quote:
		n.quote = 0
	case n.quote != 0:
		n.escaped = r == '\\' && n.quote != '`'
	case strings.ContainsRune("\"'`", r):
		n.quote = r
	case strings.ContainsRune("([{", r):
		n.brackets++
	case strings.ContainsRune(")]}", r):
		n.brackets--
	}
}
