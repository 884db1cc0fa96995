package lazy

import (
	"os"
	"testing"
)

func TestInvalidPattern(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	for program, wantEarly := range map[string]bool{"assignctl": false, "cli.test": true} {
		os.Args = []string{program}
		early := true
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: an invalid pattern was accepted", program)
				}
			}()
			compiled := Regexp("(")
			early = false
			compiled()
		}()
		if early != wantEarly {
			t.Errorf("%s: compiled before the first use: %t, want %t", program, early, wantEarly)
		}
	}
}
