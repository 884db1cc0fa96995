package topics

import (
	"regexp"
	"testing"
)

func TestBrokerRegexSelectsTheSameTopics(t *testing.T) {
	for _, c := range []struct {
		match, exclude []string
		offered        bool
	}{
		{[]string{"orders.*"}, nil, true},
		{[]string{`(?i)a|b`, `\Qc.`, `^[a-z]*-x$`}, nil, true},
		{[]string{"orders.*"}, []string{".*-dead"}, false},
		{[]string{"a", ".*-x"}, nil, false},
		{[]string{`(a*)*\w+`}, nil, false},
	} {
		p, err := compilePattern(c.match, c.exclude)
		if err != nil || (p.regex != "") != c.offered {
			t.Fatalf("%+v: %+v, %v", c, p, err)
		}
		for _, name := range []string{"orders-1", "A", "ab", "c.", "cx", "C.", "-x", "__-x"} {
			if c.offered && regexp.MustCompile("^(?:"+p.regex+")$").MatchString(name) != p.matches(name, false) {
				t.Errorf("%q and %q differ about %s", p.regex, c.match, name)
			}
		}
	}
}
