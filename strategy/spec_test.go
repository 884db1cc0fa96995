package strategy

import (
	"errors"
	"strings"
	"testing"
)

// configured is an assignor that keeps the specification that it was made from.
type configured struct {
	fixed
	spec Spec
}

func newFixed(Spec) (Assignor, error) { return fixed{}, nil }

func init() {
	Register("test-plain", Definition{New: newFixed})
	Register("test-spec", Definition{
		Summary:  "for tests",
		Argument: "FILE",
		Parameters: []Parameter{
			{Name: "number", Kind: KindInt, Default: "0"},
			{Name: "flag", Kind: KindBool},
			{Name: "mode", Kind: KindChoice, Values: []string{"fast", "slow"}},
			{Name: "label", Kind: KindText},
		},
		New: func(s Spec) (Assignor, error) {
			if s.Argument == "broken" {
				return nil, errBroken
			}
			return configured{spec: s}, nil
		},
	})
}

// parsedSpec returns what the strategy test-spec receives for the text.
func parsedSpec(t *testing.T, text string) Spec {
	t.Helper()
	a, err := Parse(text)
	if err != nil {
		t.Fatalf("Parse(%q) = %v, want no error", text, err)
	}
	return a.(configured).spec
}

func TestParseReadsArgumentAndParameters(t *testing.T) {
	type values struct {
		argument    string
		number      int
		flag        bool
		mode, label string
	}
	cases := map[string]struct {
		text string
		want values
	}{
		"everything set": {
			text: "test-spec:dir/a:b.yaml?number=7&flag&mode=slow&label=a%26b%3dc+d",
			want: values{argument: "dir/a:b.yaml", number: 7, flag: true, mode: "slow", label: "a&b=c+d"},
		},
		"the caller's defaults": {
			text: "test-spec:x",
			want: values{argument: "x", number: 1, mode: "fast", label: "none"},
		},
		"a question mark in a text": {
			text: "test-spec:x?label=inner?flag",
			want: values{argument: "x", number: 1, mode: "fast", label: "inner?flag"},
		},
		"empty parameters and a leading zero": {
			text: "test-spec:x?&number=08&&flag",
			want: values{argument: "x", number: 8, flag: true, mode: "fast", label: "none"},
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := parsedSpec(t, c.text)

			if s.Name != "test-spec" || s.Text != c.text {
				t.Errorf(`Name, Text = %q, %q, want "test-spec", %q`, s.Name, s.Text, c.text)
			}
			got := values{
				argument: s.Argument,
				number:   s.Int("number", 1),
				flag:     s.Bool("flag"),
				mode:     s.Value("mode", "fast"),
				label:    s.Value("label", "none"),
			}
			if got != c.want {
				t.Errorf("Parse(%q) gives %+v, want %+v", c.text, got, c.want)
			}
		})
	}
}

func TestIntOfATextIsTheDefault(t *testing.T) {
	s := parsedSpec(t, "test-spec:x?number=2147483647&label=no+number")

	if got := s.Int("label", 5); got != 5 {
		t.Errorf(`Int("label", 5) = %d, want 5`, got)
	}
}

func TestParseAppliesTheCooperativeParameter(t *testing.T) {
	for spec, want := range map[string]string{
		"test-plain?cooperative":       "cooperative-fixed",
		"test-plain?cooperative=true":  "cooperative-fixed",
		"test-plain?cooperative=false": "fixed",
		"test-plain?":                  "fixed",
	} {
		a, err := Parse(spec)

		if err != nil || a.Name() != want {
			t.Errorf("Parse(%q) = %#v, %v, want an assignor named %q", spec, a, err, want)
		}
	}
}

func TestParseSaysWhatIsWrong(t *testing.T) {
	messages := map[string]string{
		"":                       `strategy "": has no name; choose from test-plain, test-spec`,
		"test-spek:x":            `unknown strategy "test-spek"; did you mean "test-spec"?`,
		"cooperative-test-plain": `unknown strategy "cooperative-test-plain"; did you mean "test-plain?cooperative"?`,
		"test-plain&cooperative": `unknown strategy "test-plain&cooperative"; did you mean "test-plain?cooperative"?`,
		"test-plain,test-spec":   `unknown strategy "test-plain,test-spec"; give one strategy, not a list`,
		"zzzzzzzzzzzz":           `unknown strategy "zzzzzzzzzzzz"; choose from test-plain, test-spec`,

		"test-plain:x":     `strategy "test-plain:x": test-plain takes no argument after a colon; write "test-plain"`,
		"test-spec":        `strategy "test-spec": test-spec needs an argument: test-spec:FILE`,
		"test-spec:":       `strategy "test-spec:": test-spec needs an argument: test-spec:FILE`,
		"test-spec:broken": `strategy "test-spec:broken": broken`,

		"test-spec:x?nummber=1": `strategy "test-spec:x?nummber=1": ` +
			`unknown parameter "nummber"; did you mean "number"?`,
		"test-plain?qqqqqqqqqq=1": `strategy "test-plain?qqqqqqqqqq=1": ` +
			`unknown parameter "qqqqqqqqqq"; choose from cooperative`,
		"test-spec:x?number=-1": `strategy "test-spec:x?number=-1": ` +
			`parameter number=-1: must be an integer from 0 to 2147483647`,
		"test-spec:x?number=4294967296": `strategy "test-spec:x?number=4294967296": ` +
			`parameter number=4294967296: must be an integer from 0 to 2147483647`,
		"test-spec:x?number=1?flag": `strategy "test-spec:x?number=1?flag": ` +
			`separate parameters with "&": number=1&flag`,
		"test-spec:x?label=%zz": `strategy "test-spec:x?label=%zz": ` +
			`parameter label: invalid percent-encoding in "%zz"; write %25 for a percent sign`,
		"test-spec:x?number":    `strategy "test-spec:x?number": parameter number has no value; write number=NUMBER`,
		"test-spec:x?flag=yes":  `strategy "test-spec:x?flag=yes": parameter flag=yes: must be true or false`,
		"test-spec:x?mode=mid":  `strategy "test-spec:x?mode=mid": parameter mode=mid: must be one of fast, slow`,
		"test-spec:x?label=":    `strategy "test-spec:x?label=": parameter label has no value`,
		"test-spec:x?flag&flag": `strategy "test-spec:x?flag&flag": parameter flag is set twice`,
	}

	for spec, want := range messages {
		_, err := Parse(spec)

		if _, ok := errors.AsType[*SpecError](err); !ok || err.Error() != want {
			t.Errorf("Parse(%q) = %v, want the SpecError %s", spec, err, want)
		}
	}
}

func TestParseWrapsTheCause(t *testing.T) {
	cases := map[string]struct {
		spec string
		want error
	}{
		"unknown strategy":     {spec: "nothing-like-it", want: ErrUnknownStrategy},
		"unknown parameter":    {spec: "test-plain?x=1", want: ErrSpec},
		"number above 32 bits": {spec: "test-spec:x?number=2147483648", want: ErrSpec},
		"error of New":         {spec: "test-spec:broken", want: errBroken},
		"the longest text":     {spec: strings.Repeat("x", maxSpec), want: ErrUnknownStrategy},
		"too long a text":      {spec: strings.Repeat("x", maxSpec+1), want: ErrSpec},
	}

	for name, c := range cases {
		if _, err := Parse(c.spec); !errors.Is(err, c.want) {
			t.Errorf("%s: Parse = %v, want it to wrap %q", name, err, c.want)
		}
	}
}

func TestParseQuotesAtMost80Bytes(t *testing.T) {
	longest := strings.Repeat("?", 80)

	for spec, want := range map[string]string{
		longest:       `"` + longest + `": has`,
		longest + "?": `"` + longest + `...": has`,
	} {
		if _, err := Parse(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse of %d bytes = %v, want an error with %s", len(spec), err, want)
		}
	}
}

func TestParseNamesTheMissingRegistration(t *testing.T) {
	registered.Lock()
	before := registered.definitions
	registered.definitions = map[string]Definition{}
	registered.Unlock()
	defer func() { registered.definitions = before }()

	for spec, want := range map[string]string{
		"plugin:pinned":      `strategy.Register("plugin", plugin.Definition(plugin.Config{}))`,
		"rules:a.yaml":       `import _ "github.com/assignkit/assignkit/strategies/rules"`,
		"range-even":         `/strategies/range"`,
		"cooperative-sticky": `/strategies/sticky"`,
	} {
		_, err := Parse(spec)

		if !errors.Is(err, ErrUnknownStrategy) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("Parse(%q) = %v, want ErrUnknownStrategy, ending with %s", spec, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, spec := range []string{"test-plain", "test-spec:x?number=1&flag", "a:b?c=d&e", "?&=%"} {
		f.Add(spec)
	}

	f.Fuzz(func(t *testing.T, spec string) {
		a, err := Parse(spec)
		if (a == nil) == (err == nil) {
			t.Fatalf("Parse(%q) = %v, %v, want either an assignor or an error", spec, a, err)
		}
	})
}

func TestRegisterPanicsOnAMistake(t *testing.T) {
	valid := Definition{New: newFixed}
	cases := map[string]struct {
		name       string
		definition Definition
		want       string
	}{
		"a name in use":   {name: "test-plain", definition: valid, want: `"test-plain" is registered already`},
		"no name":         {definition: valid, want: `invalid name ""`},
		"upper case":      {name: "Upper", definition: valid, want: `invalid name "Upper"`},
		"a question mark": {name: "a?b", definition: valid, want: `invalid name "a?b"`},
		"a leading dash":  {name: "-a", definition: valid, want: `invalid name "-a"`},
		"no New":          {name: "test-new", want: `"test-new" has no New`},
		"a parameter twice": {
			name:       "test-new",
			definition: Definition{New: newFixed, Parameters: []Parameter{{Name: "a"}, {Name: "a"}}},
			want:       `parameter "a" is unnamed, reserved or listed twice`,
		},
		"a reserved parameter": {
			name:       "test-new",
			definition: Definition{New: newFixed, Parameters: []Parameter{{Name: "cooperative"}}},
			want:       `parameter "cooperative" is unnamed, reserved or listed twice`,
		},
	}

	for mistake, c := range cases {
		t.Run(mistake, func(t *testing.T) {
			defer func() {
				if got, _ := recover().(string); !strings.Contains(got, c.want) {
					t.Errorf("Register(%q) panics with %q, want %q", c.name, got, c.want)
				}
			}()
			Register(c.name, c.definition)
		})
	}

	if _, ok := Lookup("test-new"); ok {
		t.Error(`Lookup("test-new") after the panics = true, want false`)
	}
}

func TestValidName(t *testing.T) {
	// The characters { ` / and : are next to the letters and digits in ASCII.
	for name, want := range map[string]bool{
		"0.9-z_a": true, "z": true, "9": true,
		"a-": false, ".a": false, "a{": false, "a`": false, "a/b": false, "a:": false,
	} {
		if got := validName(name); got != want {
			t.Errorf("validName(%q) = %t, want %t", name, got, want)
		}
	}
}

func TestKindString(t *testing.T) {
	for kind, want := range map[Kind]string{
		KindInt: "number", KindBool: "bool", KindChoice: "choice", KindText: "text",
	} {
		if got := kind.String(); got != want {
			t.Errorf("Kind(%d).String = %q, want %q", kind, got, want)
		}
	}
}
