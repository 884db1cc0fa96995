package trace_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// secret is a trace line in which every name and free-text field contains an X.
const secret = `{"v":1,"kind":"rebalance","source":"records","time":"2026-01-02T03:00:01Z","group":"X","generation":2,"assignor":"cooperative-X","mode":"cooperative",` +
	`"protocol":"consumer","deploy":{"Xa":{"role":"predecessor","partner":"Xb"}},` +
	`"reason":"X","member":"Xb","instance":"X","leader":true,"leader_id":"Xb","joined_ms":1,"took_ms":2,"assign_ms":3,"strategy":"rules:X","X":"X",` +
	`"assigned":{"Xt":[0]},"added":{"Xt":[0]},"removed":{"Xt":[1]},"kept":{"Xt":[0]},"lost":{"Xt":[1]},` +
	`"callbacks":[{"callback":"lost","partitions":{"Xt":[1]},"ms":1,"error":"X"}],"failures":[{"assignor":"X","cause":"error","error":"X"}],` +
	`"asked":{"topics":{"Xt":2},"racks":{"Xt":[["Xr"],["Xq"]]},"leader_racks":{"Xt":["Xr",""]},"weights":{"Xt":[5,1]},"signals":{"lag":{"Xt":[4,0]},"X":{"Xt":[1,2]}},` +
	`"members":[{"id":"Xb","instance":"X","rack":"Xr","topics":["Xt","Xs"],"owned":{"Xt":[1]},"generation":1,"capacity":2,"labels":{"X":"X"},"signals":{"X":7}},` +
	`{"id":"Xa","topics":["Xt"],"capacity":0}]},` +
	`"answer":{"assignment":{"Xb":{"Xt":[0]},"Xa":{}},"unassigned":{"withheld":{"Xt":[1]}},"stopped":"X"}}` + "\n"

func anonymise(out io.Writer, text, group string) error {
	var a trace.Anonymiser
	for r, err := range trace.Read("t", strings.NewReader(text)) {
		if err == nil {
			a.Learn(r)
		}
	}
	return a.Copy(out, "t", strings.NewReader(text), group)
}

func TestAnonymise(t *testing.T) {
	for r, err := range trace.Read("t", strings.NewReader(secret)) {
		if err != nil {
			t.Fatal(err)
		}
		for field, value := range reflect.ValueOf(*r).Fields() {
			if value.IsZero() {
				t.Errorf("the line that is anonymised has no %s", field.Name)
			}
		}
	}
	var out bytes.Buffer
	other, cut := strings.Replace(secret, `"group":"X"`, `"group":"X2"`, 1), secret[:90]
	if err := anonymise(&out, secret+other+cut, "X"); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "X") {
		t.Errorf("a name is left: %s", &out)
	}
	golden.Check(t, "testdata/anonymous.jsonl", out.Bytes())

	if err := anonymise(&out, `{"v":2}`+"\n", "X"); !errors.Is(err, trace.ErrVersion) {
		t.Errorf("a later version: %v", err)
	}
}

// Pseudonyms keep the sort order that assignors depend on, for any input order
// and for more than nine names.
func TestAnonymiseKeepsOrder(t *testing.T) {
	var in, out bytes.Buffer
	for _, name := range "lkjihgfedcbal" {
		fmt.Fprintf(&in, `{"kind":"rebalance","time":"2026-01-02T03:00:01Z","group":"g","generation":%d,"member":"%c"}`+"\n", name-'a'+1, name)
	}
	if err := anonymise(&out, in.String(), "g"); err != nil || bytes.Count(out.Bytes(), []byte("\n")) != 13 {
		t.Fatal(err, &out)
	}
	for r, err := range trace.Read("t", &out) {
		if err != nil || r.Member != fmt.Sprintf("member-%02d", r.Generation) {
			t.Errorf("%+v, %v", r, err)
		}
	}
}

// A secret in any key or value is either removed or makes the line invalid.
func TestAnonymiseAnyText(t *testing.T) {
	parts := strings.Split(secret, `"`)
	for i := 1; i < len(parts); i += 2 {
		line := strings.Join(parts[:i], `"`) + `"Xnew"` + strings.Join(parts[i+1:], `"`)
		var out bytes.Buffer
		if err := anonymise(&out, line, "X"); err == nil && strings.Contains(out.String(), "X") {
			t.Errorf("what stands in place of %q is left: %s", parts[i], &out)
		}
	}
}
