package group

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

const hiddenRemark = `topic "v" cannot be described`

// ownedGroup returns a group whose only known partition has an owner.
func ownedGroup(unknowns ...string) *live.Group {
	return &live.Group{
		Name: "g", Members: []live.Member{{ID: "a", Topics: []string{"t"}}}, Remarks: unknowns, Unknowns: unknowns,
		Topics: []live.Topic{{Name: "t", Subscribed: true, Owner: []int32{0}, Committed: []int64{0}, End: []int64{0}}},
	}
}

func TestAssertOwnedDoubtsAHiddenTopic(t *testing.T) {
	for format, want := range map[output.Format]string{
		output.Table: "Doubt: " + hiddenRemark,
		output.JSON:  `"remarks":["topic \"v\" cannot be described"],"doubts":["topic `,
	} {
		for g, doubted := range map[*live.Group]bool{ownedGroup(): false, ownedGroup(hiddenRemark): true} {
			streams, out, errs := iostreams.Test("")
			o := describeOptions{io: streams, format: format}
			err := o.showAndAssert(g)
			_ = streams.Out.Flush()
			if err != nil || strings.Contains(out.String(), want) != doubted || (errs.Len() > 0) != doubted ||
				strings.Contains(out.String(), "remark: topic") {
				t.Errorf("describe = %v, %s%s, want success, and a doubt: %t", err, out, errs, doubted)
			}
		}
	}
}

func TestReassignClaimsOnlyWhatItKnows(t *testing.T) {
	for g, known := range map[*live.Group]bool{
		ownedGroup(): true, ownedGroup(hiddenRemark): false, {Name: "g"}: false,
	} {
		streams, out, errs := iostreams.Test("")
		o := reassignOptions{io: streams}
		err := o.printSuccess(g)
		_ = streams.Out.Flush()
		if err != nil || strings.Contains(out.String(), "every partition") != known || (errs.Len() == 0) != known {
			t.Errorf("reassign = %v, %s%s, want success, and a claim without a warning: %t", err, out, errs, known)
		}
	}
}
