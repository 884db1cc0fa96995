package diagnose

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func labelled(labels map[string]string) *strategy.Group {
	return &strategy.Group{
		Topics:  []strategy.Topic{{Name: "jobs", Partitions: 1}},
		Members: []strategy.Member{{ID: "a"}, {ID: "b", Labels: labels}},
	}
}

func TestMissingNamesALabelOnce(t *testing.T) {
	var in Inputs
	reads := []string{"member.labels", "member.labels.app.io/name", "member.labels.teir"}
	g := labelled(map[string]string{"tier": "gold", "app.io/name": ""})
	for _, want := range [][]string{{"member.labels.teir"}, nil} {
		got := in.Missing(reads, g)
		if !slices.Equal(got, want) {
			t.Errorf("missing %v, want %v", got, want)
		}
	}
}

func TestAbsent(t *testing.T) {
	reads := []string{"member.labels", "member.labels.tier"}
	for name, test := range map[string]struct {
		groups []*strategy.Group
		want   []string
	}{
		"no labels":      {[]*strategy.Group{labelled(nil), {}}, reads[1:]},
		"a later joiner": {[]*strategy.Group{labelled(nil), labelled(map[string]string{"tier": "gold"})}, nil},
		"no members":     {[]*strategy.Group{{}}, nil},
	} {
		got := Absent(reads, test.groups...)
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: absent %v, want %v", name, got, test.want)
		}
	}
}
