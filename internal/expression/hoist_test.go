package expression_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A nested environment has variables that change never, seldom and often.
type nested struct {
	expression.Env
	Fixed *member `expr:"fixed"`
	Outer *member `expr:"outer"`
	Inner *member `expr:"inner"`
}

func compileNested(source string, hoisted bool) (*expression.Program, error) {
	options := expression.Options{Env: &nested{}, Want: expression.Key}
	if hoisted {
		options.Inner = "inner"
		options.Outer = "outer"
	}
	return expression.Compile(source, options)
}

// A grammar draws expressions. A form names the type of each operand in angle
// brackets, and $ is a new variable.
type grammar struct {
	random *rand.Rand
	lets   int
}

var forms = map[string][]string{
	"bool": {
		"(<bool> && <bool>)", "(<bool> || <bool>)", "(<int> < <int>)", "(<text> >= <text>)", "(<text> in <list>)",
		"(<int> in 1..3)", "(<int> <= <int> <= <int>)", "any(<list>, # == <text>)", "none(<list>, <bool>)",
		"all(<list>, let $ = #; any(<list>, # != $ && <bool>))", "(find(<list>, # > <text>) == nil)",
		"(let $ = <int>; $ in 0..2 || <bool>)", "(let $ = <list>; any($, # == nil) || <text> in $)",
		"(count(<list>, int(#) > <int>) < 2)",
	},
	"int": {
		"(<int> + <int>)", "(<int> % <int>)", "len(<list>)", "count(<list>, # < <text>)", "sum(<list>, <int>)",
		"(max(map(<list>, len(#))) ?? 0)", "(<bool> ? <int> : <int>)", "(let $ = <int>; $ * <int> + $)",
	},
	"text": {
		"string(<int>)", `(first(filter(<list>, # != <text>)) ?? "8")`, `(<list>?.[<int>] ?? "x")`,
		`(let $ = <list>?.[0]; $ == nil ? "" : $)`, "(<text> + <text>)",
	},
	"list": {"filter(<list>, # != <text>)", "map(<list>, # + <text>)", "<list>[<int>:]", "sortBy(<list>, len(#))"},
}

var leaves = map[string]string{"bool": `(%s.rack == "1")`, "int": "%s.count", "text": "%s.rack", "list": "%s.topics"}

func (g *grammar) draw(kind string, depth int) string {
	if depth == 0 || g.random.IntN(6) == 0 {
		return fmt.Sprintf(leaves[kind], []string{"fixed", "fixed", "fixed", "outer", "inner"}[g.random.IntN(5)])
	}

	g.lets++
	source := forms[kind][g.random.IntN(len(forms[kind]))]
	source = strings.ReplaceAll(source, "$", "v"+strconv.Itoa(g.lets))
	for _, operand := range []string{"bool", "int", "text", "list"} {
		for strings.Contains(source, "<"+operand+">") {
			source = strings.Replace(source, "<"+operand+">", g.draw(operand, depth-1), 1)
		}
	}
	return source
}

func (g *grammar) member() *member {
	words := []string{"1", "2", "10", "8Gi", "16Gi", ""}
	m := &member{Count: g.random.IntN(4), Rack: words[g.random.IntN(len(words))]}
	for range g.random.IntN(4) {
		m.Topics = append(m.Topics, words[g.random.IntN(len(words))])
	}
	return m
}

// results evaluates a program for each pair of values, and includes the errors.
func results(t *testing.T, p *expression.Program, values []*member) (list []string) {
	t.Helper()
	run := expression.NewEvaluator(t.Context(), 0)
	defer run.Close()
	run.OnMisread = func(err error) error {
		list = append(list, err.Error())
		return nil
	}

	on := &nested{Fixed: values[0]}
	run.Attach(&on.Env)
	for _, on.Outer = range values {
		run.OuterChanged()
		for _, on.Inner = range values {
			list = append(list, fmt.Sprint(run.Key(p, on)))
		}
	}
	return list
}

func TestKeptLoopsChangeNoResult(t *testing.T) {
	compiled := 0
	cases := tune.Cases(8000)
	for seed := range uint64(cases) {
		g := &grammar{random: rand.New(rand.NewPCG(seed, 0))}
		source := g.draw([]string{"bool", "int", "text"}[seed%3], 3)
		plain, err := compileNested(source, false)
		if err != nil {
			continue
		}
		compiled++
		values := []*member{g.member(), g.member(), g.member()}

		hoisted, err := compileNested(source, true)
		if err != nil {
			t.Fatalf("seed %d: Compile(%s) = %v, want no error", seed, source, err)
		}

		got, want := fmt.Sprint(results(t, hoisted, values)), fmt.Sprint(results(t, plain, values))
		if got != want {
			t.Errorf("seed %d: %s gives\n%s\nwant\n%s", seed, source, got, want)
		}
	}

	if compiled < cases/2 {
		t.Errorf("%d of %d expressions compile, want most", compiled, cases)
	}
}

func TestLoopRunsOnlyWhenItsVariablesChange(t *testing.T) {
	const size, pairs = 100, 10 * 10
	for source, steps := range map[string]int64{
		`inner.count < count(fixed.topics, # == "")`:                          size,
		`let all_ = map(fixed.topics, len(#)); inner.count < max(all_)`:       size,
		`inner.count < count(fixed.topics, # == outer.rack)`:                  10 * size,
		`let rack = outer.rack; inner.count < count(fixed.topics, # == rack)`: 10 * size,
		`all(inner.topics[:1], # != "x" && all(fixed.topics, # == ""))`:       pairs + size,
		`let rack = inner.rack; outer.count < count(fixed.topics, # == rack)`: pairs * size,
	} {
		p, err := compileNested(source, true)
		if err != nil {
			t.Fatal(err)
		}

		// Each evaluation is a step too.
		enough, tooFew := evaluatePairs(t, p, pairs+steps), evaluatePairs(t, p, pairs+steps-1)

		if enough != nil || !errors.Is(tooFew, expression.ErrBudget) {
			t.Errorf("%s: errors with %d steps for loops, and with one less = %v, %v, want only the second",
				source, steps, enough, tooFew)
		}
	}
}

// evaluatePairs evaluates a program 10 times for each of 10 outer values, on
// lists of 100 elements.
func evaluatePairs(t *testing.T, p *expression.Program, budget int64) error {
	t.Helper()
	run := expression.NewEvaluator(t.Context(), budget)
	defer run.Close()
	value := &member{Topics: make([]string, 100)}
	on := &nested{Fixed: value, Outer: value, Inner: value}
	run.Attach(&on.Env)

	for i := range 100 {
		if i%10 == 0 {
			run.OuterChanged()
		}
		if _, err := run.Key(p, on); err != nil {
			return err
		}
	}
	return nil
}
