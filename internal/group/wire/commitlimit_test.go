package wire_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestCommitLimitIsLoweredAndForgotten(t *testing.T) {
	var limit wire.CommitLimit
	offsets := slices.Repeat([]wire.Offset{{Metadata: strings.Repeat("m", 4000)}}, 8)
	refused := slices.Repeat([]wire.Code{wire.UnknownServerError}, len(offsets))
	for n := len(offsets); n > 1; n /= 2 {
		if got := limit.Fit("g", offsets); got != n || !limit.Observe("g", offsets[:n], refused[:n]) {
			t.Fatalf("%d offsets fit, want %d and a split after their refusal", got, n)
		}
	}
	if limit.Observe("g", offsets[:1], refused[:1]) {
		t.Error("a commit of one offset is split")
	}
	for range 1000 {
		limit.Observe("g", offsets[:1], []wire.Code{wire.None})
	}
	if got := limit.Fit("g", offsets); got != len(offsets) {
		t.Errorf("%d offsets fit after many commits, want all", got)
	}
}
