package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
)

// A Spec is a parsed specification, a string that names and configures an
// assignor. The syntax is name[:argument][?key=value&...], as in "range",
// "sticky?tolerance=2" or "rules:weights.yaml". Values are percent-decoded. The
// argument is taken literally, up to the first "?".
//
// Every assignor accepts the parameter "cooperative", which wraps it in
// [Cooperative].
type Spec struct {
	Text     string // the original string
	Name     string
	Argument string
	values   map[string]string
}

// ErrSpec is wrapped by the error that [Parse] returns for a specification that
// is malformed or has an unsupported argument or parameter.
var ErrSpec = errors.New("malformed specification")

// SpecError reports an invalid specification. It unwraps to
// [ErrUnknownStrategy], [ErrSpec], or the error from [Definition.New].
type SpecError struct {
	Spec    string
	Problem string
	Err     error
}

func (e *SpecError) Error() string {
	if errors.Is(e.Err, ErrUnknownStrategy) {
		return e.Problem // the message already names the strategy
	}
	return fmt.Sprintf("strategy %q: %s", e.Spec, e.Problem)
}

func (e *SpecError) Unwrap() error { return e.Err }

var cooperativeParameter = Parameter{Name: "cooperative", Kind: KindBool, Default: "false",
	Summary: "assign a partition in a second round if another member still owns it"}

// maxSpec is the maximum length of a specification, in bytes.
const maxSpec = 4096

// Parse creates the assignor that a specification describes; see [Spec]. The
// text may be at most 4096 bytes long. The caller must close the assignor with
// [Close]. Any error is a [*SpecError].
//
// Only registered names are known. Import strategies/standard for the built-in
// ones, and register plugin.Definition for "plugin:NAME".
func Parse(text string) (Assignor, error) {
	spec, definition, err := parseSpec(text)
	if err != nil {
		return nil, err
	}

	assignor, err := definition.New(spec)
	if err != nil {
		return nil, &SpecError{Spec: text, Problem: err.Error(), Err: err}
	}
	if spec.Bool(cooperativeParameter.Name) {
		return Cooperative(assignor), nil
	}
	return assignor, nil
}

func parseSpec(text string) (Spec, Definition, error) {
	fail := func(cause error, format string, args ...any) error {
		return &SpecError{Spec: words.Clip(text, 80), Problem: fmt.Sprintf(format, args...), Err: cause}
	}

	if len(text) > maxSpec {
		return Spec{}, Definition{}, fail(ErrSpec, "longer than %d bytes", maxSpec)
	}

	head, query, _ := strings.Cut(text, "?")
	name, argument, hasArgument := strings.Cut(head, ":")
	spec := Spec{Text: text, Name: name, Argument: argument, values: map[string]string{}}
	if name == "" {
		return Spec{}, Definition{}, fail(ErrSpec, "has no name; choose from %s", strings.Join(Names(), ", "))
	}
	definition, ok := Lookup(name)
	if !ok {
		return Spec{}, Definition{}, fail(ErrUnknownStrategy, "unknown strategy %q%s", name, strategyHint(name))
	}

	switch {
	case definition.Argument == "" && definition.startsWithParameter(argument):
		return Spec{}, Definition{}, fail(ErrSpec, "%s takes no argument after a colon; parameters follow a "+
			"question mark: %q", name, name+"?"+argument)
	case hasArgument && definition.Argument == "":
		return Spec{}, Definition{}, fail(ErrSpec, "%s takes no argument after a colon; write %[1]q", name)
	case argument == "" && definition.Argument != "":
		return Spec{}, Definition{}, fail(ErrSpec, "%s needs an argument: %s:%s", name, name, definition.Argument)
	}

	for pair := range strings.SplitSeq(query, "&") {
		if pair == "" {
			continue
		}
		if err := spec.set(pair, definition); err != nil {
			return Spec{}, Definition{}, fail(ErrSpec, "%s", err)
		}
	}
	return spec, definition, nil
}

// set parses, checks and stores one key=value pair.
func (s *Spec) set(pair string, definition Definition) error {
	key, raw, hasValue := strings.Cut(pair, "=")

	// Catch a "?" in place of "&". A text value may contain one, because it
	// can be another specification.
	first, rest, _ := strings.Cut(pair, "?")
	if definition.startsWithParameter(rest) && !definition.takesText(key) {
		return fmt.Errorf(`separate parameters with "&": %s&%s`, first, rest)
	}

	index := slices.IndexFunc(definition.Parameters, func(p Parameter) bool { return p.Name == key })
	if index < 0 {
		names := make([]string, len(definition.Parameters))
		for i, p := range definition.Parameters {
			names[i] = p.Name
		}
		slices.Sort(names)
		return fmt.Errorf("unknown parameter %q%s", key, hint(key, names))
	}
	if _, twice := s.values[key]; twice {
		return fmt.Errorf("parameter %s is set twice", key)
	}

	parameter := definition.Parameters[index]
	value, err := url.PathUnescape(raw)
	switch {
	case err != nil && parameter.Kind != KindText:
		// For a value such as "10%", naming the allowed values helps more than
		// a complaint about the encoding.
		return parameter.check(raw)
	case err != nil:
		return fmt.Errorf("parameter %s: invalid percent-encoding in %q; write %%25 for a percent sign", key, raw)
	case parameter.Kind == KindBool && !hasValue:
		value = "true"
	}
	if err := parameter.check(value); err != nil {
		return err
	}
	s.values[key] = value
	return nil
}

func (p *Parameter) check(value string) error {
	switch p.Kind {
	case KindInt:
		return p.checkInt(value)
	case KindBool:
		if value != "true" && value != "false" {
			return fmt.Errorf("parameter %s=%s: must be true or false", p.Name, value)
		}
	case KindChoice:
		if !slices.Contains(p.Values, value) {
			return fmt.Errorf("parameter %s=%s: must be one of %s", p.Name, value, strings.Join(p.Values, ", "))
		}
	default:
		if value == "" {
			return fmt.Errorf("parameter %s has no value", p.Name)
		}
	}
	return nil
}

// checkInt checks the value of a KindInt parameter, and suggests a correction.
func (p *Parameter) checkInt(value string) error {
	n, err := strconv.ParseInt(value, 10, 32)
	if err == nil && n >= 0 {
		return nil
	}
	if value == "" {
		return fmt.Errorf("parameter %s has no value; write %[1]s=NUMBER", p.Name)
	}

	// Convert a duration such as "5s" for the user. Only the summary states a
	// parameter's unit.
	duration, err := time.ParseDuration(value)
	if err == nil && duration >= time.Millisecond && strings.HasSuffix(p.Summary, "in milliseconds") {
		return fmt.Errorf("parameter %s=%s: must be a number of milliseconds; write %[1]s=%[3]d",
			p.Name, value, duration.Milliseconds())
	}

	meaning := ""
	if p.Summary != "" {
		meaning = " (" + p.Summary + ")"
	}
	return fmt.Errorf("parameter %s=%s: must be an integer from 0 to 2147483647%s", p.Name, value, meaning)
}

// startsWithParameter reports whether text begins with a parameter's name.
func (d *Definition) startsWithParameter(text string) bool {
	// The added "=" ends a name that no separator follows.
	key := text[:strings.IndexAny(text+"=", "=&?")]
	return slices.ContainsFunc(d.Parameters, func(p Parameter) bool { return p.Name == key })
}

// takesText reports whether a parameter is of [KindText].
func (d *Definition) takesText(key string) bool {
	return slices.ContainsFunc(d.Parameters, func(p Parameter) bool { return p.Name == key && p.Kind == KindText })
}

// Value returns the value of a parameter. If the parameter is not set, Value
// returns the second argument.
func (s Spec) Value(parameter, otherwise string) string {
	if v, ok := s.values[parameter]; ok {
		return v
	}
	return otherwise
}

// Int returns the value of a KindInt parameter. If the parameter is not set,
// Int returns the second argument.
func (s Spec) Int(parameter string, otherwise int) int {
	n, err := strconv.Atoi(s.values[parameter])
	if err != nil {
		return otherwise
	}
	return n
}

// Bool returns the value of a [KindBool] parameter, or false if it is not set.
func (s Spec) Bool(parameter string) bool { return s.values[parameter] == "true" }

// strategyHint suggests a registered name for an unknown strategy. Unlike
// [hint], it also recognizes protocol names such as "cooperative-sticky", which
// Kafka's tools show. For a strategy of this module, it says how to register
// it.
func strategyHint(name string) string {
	eager := strings.TrimPrefix(name, "cooperative-")
	if slices.Contains(Names(), eager) {
		return fmt.Sprintf("; did you mean %q?", eager+"?cooperative")
	}

	const module = "github.com/assignkit/assignkit"
	switch eager {
	case "plugin":
		return fmt.Sprintf("; import %q and first call %s", module+"/plugin",
			`strategy.Register("plugin", plugin.Definition(plugin.Config{}))`)
	case "load", "range", "range-even", "roundrobin", "rules", "sticky":
		return fmt.Sprintf("; to register it, import _ %q", module+"/strategies/"+strings.TrimSuffix(eager, "-even"))
	}
	return cmp.Or(syntaxHint(name), hint(name, Names()))
}

// syntaxHint recognizes an unknown name that is another part of a
// specification. It returns "" for any other name.
func syntaxHint(name string) string {
	names := Names()
	separator := strings.IndexAny(name, "&,")
	switch {
	case separator > 0 && name[separator] == '&' && slices.Contains(names, name[:separator]):
		return fmt.Sprintf("; did you mean %q?", name[:separator]+"?"+name[separator+1:])
	case separator > 0 && slices.Contains(names, name[:separator]):
		return "; give one strategy, not a list"
	case slices.Contains(names, "rules") && (strings.HasSuffix(name, ".yaml") || strings.HasSuffix(name, ".yml")):
		return fmt.Sprintf("; did you mean %q?", "rules:"+name)
	}

	// Several strategies may have the parameter, so try sticky first: it is the
	// default of package consumer and of assignctl.
	candidates := append([]string{"sticky"}, names...)
	for _, owner := range candidates {
		definition, _ := Lookup(owner)
		if definition.Argument == "" && definition.startsWithParameter(name) {
			return fmt.Sprintf(`; it is a parameter, as in %q; separate several with "&"`, owner+"?"+name)
		}
	}
	return ""
}

// hint suggests the closest name, or lists all names if none is close.
func hint(name string, names []string) string {
	if best := suggest.Nearest(name, names); best != "" {
		return fmt.Sprintf("; did you mean %q?", best)
	}
	if len(names) == 0 {
		return "; none is registered"
	}
	return "; choose from " + strings.Join(names, ", ")
}
