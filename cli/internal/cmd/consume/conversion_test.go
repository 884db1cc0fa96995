package consume

import "testing"

func TestConversionFlag(t *testing.T) {
	for _, test := range []struct{ conversion, protocol, given, want string }{
		{"auto", "classic", "", "allow"},
		{"auto", "classic", "strategy", "auto"},
		{"auto", "classic", "label", "auto"},
		{"refuse", "classic", "", "refuse"},
		{"refuse", "consumer", "", "--conversion refuse requires --group-protocol classic"},
		{"no", "classic", "", "--conversion no: must be auto, allow or refuse"},
	} {
		o := options{conversion: test.conversion, protocol: test.protocol}
		err := o.checkProtocol(func(flag string) bool { return flag == test.given })
		got := o.conversion
		if err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
