package leaderepoch_test

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestTrusted(t *testing.T) {
	const none = leaderepoch.None
	for name, test := range map[string]struct {
		epoch                int32
		metadata             string
		want, inTransactions int32
	}{
		"Sarama's":         {epoch: 0, want: none, inTransactions: none},
		"a later epoch":    {epoch: 3, want: 3, inTransactions: 3},
		"no epoch":         {epoch: none, metadata: "own", want: none, inTransactions: none},
		"tagged":           {metadata: leaderepoch.Tag(wire.Offset{Offset: 7}).Metadata},
		"a stored start":   {metadata: "assignkit:first-added=2"},
		"transact's":       {metadata: commitguard.NewMark()},
		"foreign metadata": {metadata: "own", inTransactions: none},
	} {
		t.Run(name, func(t *testing.T) {
			if got := leaderepoch.Trusted(test.epoch, test.metadata); got != test.want {
				t.Errorf("Trusted() = %d, want %d", got, test.want)
			}
			if got := leaderepoch.TrustedInTransactions(test.epoch, test.metadata); got != test.inTransactions {
				t.Errorf("TrustedInTransactions() = %d, want %d", got, test.inTransactions)
			}
		})
	}
}

// Members that know no tags read them as lists of finished records.
func TestTagIsAnEmptyList(t *testing.T) {
	for _, offset := range []int64{0, 1, 1 << 40} {
		tag := leaderepoch.Tag(wire.Offset{Offset: offset}).Metadata

		ranges, err := finished.Decode(tag, [16]byte{1}, offset)

		if own := finished.Application(tag); tag == "" || own != "" || len(ranges) > 0 || err != nil {
			t.Errorf("the tag %q holds %q and %v, with error %v; want a valid, empty list", tag, own, ranges, err)
		}
	}
}

func TestTagLeavesOtherCommitsAlone(t *testing.T) {
	for _, o := range []wire.Offset{{LeaderEpoch: 1}, {LeaderEpoch: -1}, {Metadata: "own"}, {Offset: -1}} {
		if got := leaderepoch.Tag(o); got != o {
			t.Errorf("Tag(%+v) = %+v, want it unchanged", o, got)
		}
	}
}
