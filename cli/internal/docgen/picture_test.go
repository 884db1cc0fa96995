package docgen

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// The picture's measures, in pixels.
const (
	cell        = 26 // from one partition to the next, and from one member to the next
	labelWidth  = 80
	panelWidth  = 430
	panelHeight = 150
)

// A step is the part of simulate's JSON output that the picture shows.
type step struct {
	Assignment map[string]struct{ Orders []int }
	Moved      []struct{ Partition int }
}

// TestJoinPicture checks that docs/images/join.svg shows what simulate
// predicts.
func TestJoinPicture(t *testing.T) {
	const command = "simulate --topics orders=12 --members 3 --strategy range-even,sticky --join 1 -o json"
	var out, errOut strings.Builder
	code := cli.Main(t.Context(), strings.Fields(command), cli.Streams{Out: &out, Err: &errOut})
	if code != 0 {
		t.Fatalf("exit code = %d, want 0:\n%s", code, &errOut)
	}
	var report struct {
		Results []struct {
			Strategy string
			Steps    [2]step
		}
	}
	must(t, json.Unmarshal([]byte(out.String()), &report))

	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d"`+
		` font-family="sans-serif" font-size="13" fill="#1f2328">`+"\n", 2*panelWidth, 2*panelHeight)
	svg.WriteString(strings.TrimSpace(generated) + "\n")
	svg.WriteString(`<rect width="100%" height="100%" rx="6" fill="#fff"/>` + "\n")
	for column, r := range report.Results {
		before, after := r.Steps[0], r.Steps[1]
		title := fmt.Sprintf("%s, after a join: %d partitions move (orange)", r.Strategy, len(after.Moved))
		drawStep(&svg, column*panelWidth, 0, r.Strategy+", before", before)
		drawStep(&svg, column*panelWidth, panelHeight-cell/2, title, after)
	}
	svg.WriteString("</svg>\n")
	golden.Check(t, filepath.Join(top, "docs", "images", "join.svg"), svg.String())
}

// drawStep draws a row for each member, with its partitions in their columns.
func drawStep(svg *strings.Builder, x, y int, title string, s step) {
	moved := map[int]bool{}
	for _, m := range s.Moved {
		moved[m.Partition] = true
	}
	fmt.Fprintf(svg, `<g transform="translate(%d %d)">`+"\n", x+16, y+10)
	fmt.Fprintf(svg, `<text y="16" font-weight="bold">%s</text>`+"\n", title)
	for row, member := range slices.Sorted(maps.Keys(s.Assignment)) {
		top := 30 + row*cell
		fmt.Fprintf(svg, `<text y="%d">%s</text>`+"\n", top+16, member)
		for _, p := range s.Assignment[member].Orders {
			colour := "#cfe2f7"
			if moved[p] {
				colour = "#f7a541"
			}
			left := labelWidth + p*cell
			fmt.Fprintf(svg, `<rect x="%d" y="%d" width="24" height="22" rx="3" fill="%s"/>`, left, top, colour)
			fmt.Fprintf(svg, `<text x="%d" y="%d" text-anchor="middle">%d</text>`+"\n", left+12, top+16, p)
		}
	}
	svg.WriteString("</g>\n")
}
