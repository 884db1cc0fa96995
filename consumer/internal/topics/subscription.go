package topics

import (
	"errors"
	"fmt"
	"hash/fnv"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/format/topicname"
)

// A Subscription selects the topics that a member reads. It is immutable.
type Subscription struct {
	Names   []string // topic names, sorted and without duplicates
	pattern *pattern // nil if the subscription has no pattern
}

// NewSubscription validates the topic names and the regular expressions. The
// returned subscription is not nil, even if there is an error.
func NewSubscription(names, match, exclude []string) (*Subscription, error) {
	s := &Subscription{Names: sortedSet(names)}
	var errs []error
	if len(names)+len(match)+len(exclude) == 0 {
		errs = append(errs,
			errors.New("consumer: nothing to read: no topics (Config.Topics) and no pattern (Config.Pattern)"))
	}
	for _, name := range s.Names {
		errs = append(errs, checkSubscribed(name))
	}

	var err error
	s.pattern, err = compilePattern(match, exclude)
	return s, errors.Join(append(errs, err)...)
}

// has reports whether the topic is subscribed to by name.
func (s *Subscription) has(name string) bool {
	_, ok := slices.BinarySearch(s.Names, name)
	return ok
}

// digest identifies the names and the pattern of a subscription that has one.
func (s *Subscription) digest() uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%q %q %q", s.Names, s.pattern.match, s.pattern.exclude)
	return h.Sum64()
}

// CheckName refuses a name that Kafka does not allow for a topic.
func CheckName(name string) error {
	if err := topicname.Check(name); err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	return nil
}

// checkSubscribed is [CheckName], with advice for a name that stands for
// several topics.
func checkSubscribed(name string) error {
	err := CheckName(name)
	switch {
	case strings.ContainsAny(name, "*^$|[("):
		return fmt.Errorf("%w; a regular expression belongs in Pattern.Match", err)
	case strings.Contains(name, ","):
		return fmt.Errorf("%w; give each topic its own element", err)
	}
	return err
}

type pattern struct {
	match, exclude []*regexp.Regexp
	regex          string // the equivalent regex to send to a broker, or "" if none exists
}

// equals reports whether two patterns have the same expressions. Either may be
// nil.
func (p *pattern) equals(other *pattern) bool {
	if p == nil || other == nil {
		return p == other
	}
	same := func(a, b *regexp.Regexp) bool { return a.String() == b.String() }
	return slices.EqualFunc(p.match, other.match, same) && slices.EqualFunc(p.exclude, other.exclude, same)
}

// compilePattern returns nil if there are no expressions.
func compilePattern(match, exclude []string) (*pattern, error) {
	if len(match)+len(exclude) == 0 {
		return nil, nil
	}

	var errs []error
	if len(match) == 0 {
		errs = append(errs,
			errors.New("consumer: Pattern.Exclude without Pattern.Match selects nothing; match .* for all others"))
	}

	compileAll := func(field string, expressions []string) (compiled []*regexp.Regexp) {
		for i, e := range expressions {
			r, err := compileAnchored(e)
			if err != nil {
				errs = append(errs, fmt.Errorf("consumer: Pattern.%s[%d] %w", field, i, err))
			}
			compiled = append(compiled, r)
		}
		return compiled
	}

	p := &pattern{match: compileAll("Match", match), exclude: compileAll("Exclude", exclude)}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if len(exclude) == 0 {
		p.regex = brokerRegex(match)
	}
	return p, nil
}

// brokerRegex joins valid expressions into one regex for the broker. It returns
// "" if any expression can match a name that begins with an underscore, because
// a broker also matches internal topics.
func brokerRegex(expressions []string) string {
	var parts []string
	for _, e := range expressions {
		parsed, err := syntax.Parse(e, syntax.Perl)
		if err != nil {
			return ""
		}
		prog, err := syntax.Compile(parsed.Simplify())
		if err != nil || mayBeginWith(prog, uint32(prog.Start), '_', map[uint32]bool{}) {
			return ""
		}
		parts = append(parts, "(?:"+parsed.String()+")")
	}
	return strings.Join(parts, "|")
}

// mayBeginWith reports whether a match of the compiled regexp can begin with r,
// starting at instruction pc.
func mayBeginWith(prog *syntax.Prog, pc uint32, r rune, seen map[uint32]bool) bool {
	if seen[pc] {
		return false
	}
	seen[pc] = true
	switch inst := &prog.Inst[pc]; inst.Op {
	case syntax.InstMatch, syntax.InstFail:
		return false
	case syntax.InstAlt, syntax.InstAltMatch:
		return mayBeginWith(prog, inst.Out, r, seen) || mayBeginWith(prog, inst.Arg, r, seen)
	case syntax.InstCapture, syntax.InstEmptyWidth, syntax.InstNop:
		return mayBeginWith(prog, inst.Out, r, seen)
	default:
		return inst.MatchRune(r)
	}
}

// compileAnchored compiles an expression that must match a whole name. It first
// compiles the bare expression, because the added parentheses would make an
// invalid expression such as a)(b valid.
func compileAnchored(e string) (*regexp.Regexp, error) {
	if e == "" {
		return nil, errors.New("is empty, which matches no topic")
	}

	_, err := regexp.Compile(e)
	if err == nil {
		var r *regexp.Regexp
		// the second suffix handles an expression with an unterminated \Q quote
		for _, end := range []string{")", `\E)`} {
			r, err = regexp.Compile(`\A(?:` + e + end + `\z`)
			if err == nil {
				return r, nil
			}
		}
	}

	s, ok := errors.AsType[*syntax.Error](err)
	if !ok {
		return nil, fmt.Errorf("is %q: %w", e, err)
	}
	where := ""
	if at := strings.Index(e, s.Expr); at >= 0 && s.Expr != "" && s.Expr != e {
		where = fmt.Sprintf(" at byte %d, %q", at, s.Expr)
	}
	hint := ""
	if s.Code == syntax.ErrInvalidPerlOp {
		hint = "; RE2 has no lookahead or lookbehind, so use Exclude"
	} else if strings.HasPrefix(e, "*") {
		hint = "; write .* for any text"
	}
	return nil, fmt.Errorf("is %q, an invalid regular expression%s: %s%s", e, where, s.Code, hint)
}

// matches reports whether the pattern selects a topic. A nil pattern selects
// none.
func (p *pattern) matches(name string, internal bool) bool {
	if p == nil || internal || strings.HasPrefix(name, "__") {
		return false
	}
	matches := func(r *regexp.Regexp) bool { return r.MatchString(name) }
	return slices.ContainsFunc(p.match, matches) && !slices.ContainsFunc(p.exclude, matches)
}
