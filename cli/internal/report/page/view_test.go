package page

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
)

func TestOrderOfOpening(t *testing.T) {
	marked := regexp.MustCompile(`(class="lead">)?@\w+|<main>`)
	for _, c := range []struct {
		verdict string
		cases   int
		want    string
	}{
		{"", 1, "@now @doubt *@lead @advice @line @note @fact <main>"},
		{"@verdict", 1, "@now @doubt *@verdict @advice @line @fact <main> *@lead @note"},
		{"@verdict", 2, "@now @doubt *@verdict @advice @line @fact <main> *@lead @note *@lead @note"},
		{"", 2, "@now @doubt @advice @line @fact <main> *@lead @note *@lead @note"},
	} {
		d := &Data{
			Description: []Fact{{"now", "@now"}}, Doubts: []string{"@doubt"}, Verdict: c.verdict,
			Advice: []Advice{{"@advice", "@line"}}, Facts: []string{"@fact"},
		}
		for range c.cases {
			d.Add(Case{Lead: []string{"@lead"}, Notes: []string{"@note"}, Summary: small().Tables[0]})
		}

		_, body, _ := strings.Cut(write(t, d), "<body>")
		got := strings.Join(marked.FindAllString(body, -1), " ")
		got = strings.ReplaceAll(got, `class="lead">`, "*")
		if got != c.want {
			t.Errorf("verdict %q, %d cases: order = %s, want %s", c.verdict, c.cases, got, c.want)
		}
	}
}

func TestFootnoteStandsBelowItsFirstTable(t *testing.T) {
	marked := regexp.MustCompile(`<table|footnote \d`)
	rng := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		var want []string
		table := func() output.Grid {
			table := small().Tables[0]
			want = append(want, "<table")
			for range rng.IntN(3) {
				note := fmt.Sprint("footnote ", rng.IntN(5))
				table.Notes = append(table.Notes, note)
				if !slices.Contains(want, note) {
					want = append(want, note)
				}
			}
			return table
		}
		d := &Data{}
		for range rng.IntN(3) {
			d.Tables = append(d.Tables, table())
		}
		for range rng.IntN(4) {
			d.Add(Case{Summary: table()})
		}
		d.Details = append(d.Details, table())

		// The second page shows that the first left the data as it was.
		for range 2 {
			if got := marked.FindAllString(write(t, d), -1); !slices.Equal(got, want) {
				t.Fatalf("page has %q, want %q", got, want)
			}
		}
	}
}
