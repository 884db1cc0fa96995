package consume

import "testing"

func TestConversionFlag(t *testing.T) {
	for _, test := range []struct{ conversion, protocol, want string }{
		{"auto", "classic", "auto"},
		{"refuse", "classic", "refuse"},
		{"refuse", "consumer", "--conversion refuse requires --group-protocol classic"},
		{"no", "classic", "--conversion no: must be auto, allow or refuse"},
	} {
		o := options{conversion: test.conversion, protocol: test.protocol}
		err := o.checkProtocol(func(string) bool { return false })
		got := o.conversion
		if err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
