package manual

import (
	"strings"
	"testing"
)

var page = strings.ReplaceAll(`# A page

'''yaml
kind: Service
metadata: {name: other}
'''

'''yaml
kind: Deployment
metadata: {name: shop}
spec:
  minReadySeconds: 30 # a comment
  template:
    spec:
      containers:
        - image: example.com:5000/shop:1.0
          env: [{name: A, value: a}, {name: B, value: b}]
'''

'''yaml
kind: ScaledObject
spec:
  minReplicaCount: 2
  maxReplicaCount: 9
  triggers:
    - metricType: AverageValue
      metadata:
        query: max(needed{group="shop"})
        threshold: "1"
'''
`, "'''", "```")

func parse(t *testing.T) *Page {
	t.Helper()
	p, err := Parse([]byte(page))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestParse(t *testing.T) {
	p := parse(t)
	s := p.Scaler
	if p.Name != "shop" || s.MinReplicas != 2 || s.MaxReplicas != 9 || s.Threshold != "1" {
		t.Errorf("got %s with %+v", p.Name, s)
	}
	if s.Query("experiment") != `max(needed{group="experiment"})` {
		t.Errorf("the query is %s, want that of the group experiment", s.Query("experiment"))
	}
}

func TestParseRejects(t *testing.T) {
	for _, c := range []struct{ old, changed, want string }{
		{"kind: Deployment", "kind: Job", "no YAML block has the kind Deployment"},
		{"kind: ScaledObject", "kind: Job", "no YAML block has the kind ScaledObject"},
		{"{name: shop}", "{name: shop", "YAML block 2"},
		{"AverageValue", "Value", "needs one AverageValue"},
		{`{group="shop"}`, "", `does not select group="shop"`},
	} {
		_, err := Parse([]byte(strings.Replace(page, c.old, c.changed, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("without %s: got %v, want %q", c.old, err, c.want)
		}
	}
}

// All cases share a page, so a change that outlasts its manifest fails too.
func TestChanges(t *testing.T) {
	p := parse(t)
	original, err := p.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		change       Change
		old, changed string
	}{
		{Set("spec.minReadySeconds", "10"), `:30`, `:10`},
		{Set(Container+".x", "{surge: 100%}"), `1.0"`, `1.0","x":{"surge":"100%"}`},
		{Remove("spec.minReadySeconds"), `"minReadySeconds":30,`, ``},
		{RemoveEnv("B"), `,{"name":"B","value":"b"}`, ``},
		{AddEnv("C", "f"), `"b"}`, `"b"},{"name":"C","valueFrom":{"fieldRef":{"fieldPath":"f"}}}`},
		{SetTag("bad"), `:1.0`, `:bad`},
	} {
		got, err := p.Manifest(c.change)
		want := strings.Replace(string(original), c.old, c.changed, 1)
		if err != nil || string(got) != want || want == string(original) {
			t.Errorf("got %s, %v\nwant %s", got, err, want)
		}
	}
}

func TestChangesThatDoNotFit(t *testing.T) {
	for want, change := range map[string]Change{
		"has no strategy":   Set("spec.strategy.type", "Recreate"),
		"has no replicas":   Remove("spec.replicas"),
		"has no variable C": RemoveEnv("C"),
		"changing kind":     Set("kind", "{"),
	} {
		_, err := parse(t).Manifest(change)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
