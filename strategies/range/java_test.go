package rangeassign_test

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
)

// The expected assignments were recorded from Java's RangeAssignor.
func TestEvenAssignsAsJavaDoes(t *testing.T) {
	text, err := os.ReadFile("../../testdata/cases/java-assign.jsonl")
	if err != nil {
		t.Fatal(err)
	}

	withRacks := 0
	for i, line := range bytes.Split(bytes.TrimSpace(text), []byte("\n")) {
		g, err := groupjson.Decode(line)
		if err != nil {
			t.Fatalf("line %d: Decode = %v, want no error", i+1, err)
		}
		var want struct {
			Range map[string]map[string][]int32 `json:"range"`
			Racks map[string][][]string         `json:"racks"`
		}
		if err := json.Unmarshal(line, &want); err != nil {
			t.Fatalf("line %d: Unmarshal = %v, want no error", i+1, err)
		}
		if want.Racks != nil {
			withRacks++
		}

		a, err := rangeassign.Assignor{Even: true}.Assign(t.Context(), g)
		if err != nil {
			t.Fatalf("line %d: Assign = %v, want no error", i+1, err)
		}

		if len(a.Unassigned) > 0 {
			t.Errorf("line %d: Unassigned = %v, want none", i+1, a.Unassigned)
		}
		wanted, _ := json.Marshal(want.Range) // Marshal sorts the map keys
		if got := groupjson.AppendAssignment(nil, &a); !bytes.Equal(got, wanted) {
			t.Errorf("line %d: %s\ngot  %s\nwant %s", i+1, line, got, wanted)
		}
	}

	if withRacks == 0 {
		t.Error("no case has racks, want at least one")
	}
}
