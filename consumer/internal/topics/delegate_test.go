package topics

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
)

func TestRefreshIsSkippedOnlyIfTheBrokerWatchesAll(t *testing.T) {
	for _, c := range []struct {
		match                []string
		names, pattern, want bool
	}{
		{nil, true, false, true},
		{nil, false, false, false},
		{[]string{"a.*"}, true, true, true},
		{[]string{"a.*"}, true, false, false},
	} {
		f := newFixture(t, []string{"named"}, expressions{Match: c.match})
		f.opts.BrokerWatches = func() (names, pattern bool) { return c.names, c.pattern }
		f.sees(there(is("named", 1, 9)))
		f.noteRefreshOfAll(metadata.Many + 1)
		if got := f.skipsRefresh(); got != c.want {
			t.Errorf("%+v: skipsRefresh = %t, want %t", c, got, c.want)
		}
	}
}
