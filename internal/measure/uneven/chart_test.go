//go:build e2e

package uneven

import (
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"
)

const chartTitle = "99th percentile of end-to-end latency under uneven load"

// The chart's layout, in pixels.
const (
	chartWidth = 720
	chartLeft  = 210 // x coordinate at which the bars start
	chartRight = 640
	chartTop   = 76
	chartBar   = 17
	chartGap   = 14 // vertical space between workloads
)

// chartStyle has the colours for dark mode. The colours for light mode are
// attributes of the SVG elements.
const chartStyle = `<style>
@media (prefers-color-scheme: dark) {
  .page { fill: #161b22 } .text { fill: #e6edf3 } .faint { fill: #9aa4af }
  .load { fill: #f0883e } .true-weights { fill: #6cb6ff }
}
</style>`

// chartColours holds the light-mode colours of the bars and the text.
var chartColours = map[string]string{
	"sticky": "#6e7781", "franz-go": "#8c959f", "load": "#bc4c00", "true-weights": "#0969da",
	"text": "#1f2328", "faint": "#59636e",
}

var chartSetups = []string{"sticky", "franz-go", "load", "true-weights"}

type bar struct {
	workload, setup string
	p99             float64
}

// drawChart draws each workload's median p99 latency in the "one-slot" mode, in
// which a member handles one record at a time.
func drawChart(rows []row) (string, error) {
	bars := chartBars(rows)
	if len(bars) == 0 {
		return "", fmt.Errorf("the chart needs the mode one-slot and one of the setups %v", chartSetups)
	}
	longest := 0.0
	for _, b := range bars {
		longest = max(longest, b.p99)
	}
	if longest == 0 {
		return "", errors.New("the chart has no latencies to show")
	}
	var body strings.Builder
	chartText(&body, "text", 24, 32, `font-size="16" font-weight="600"`, chartTitle)
	chartText(&body, "faint", 24, 54, "", fmt.Sprintf(
		"Simulated: %d members, %d partitions, %.0f s. Medians of %d runs.",
		fleet, partitions, rows[0].length.Seconds(), len(rows[0].results)))
	y := chartTop - chartGap
	for i, b := range bars {
		if i == 0 || b.workload != bars[i-1].workload {
			y += chartGap
			chartText(&body, "text", 24, y+11, `font-weight="600"`, b.workload)
		}
		width := max(1, int(b.p99/longest*(chartRight-chartLeft)))
		chartText(&body, "faint", chartLeft-8, y+11, `text-anchor="end"`, strings.ReplaceAll(b.setup, "true-", "true "))
		fmt.Fprintf(&body, `<rect class="%s" x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n",
			b.setup, chartLeft, y, width, chartBar-4, chartColours[b.setup])
		chartText(&body, "text", chartLeft+width+6, y+11, "", fmt.Sprintf("%.1f s", b.p99))
		y += chartBar
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d"
 role="img" font-family="system-ui, sans-serif" font-size="13">
<title>%[3]s</title>
%[4]s
<rect class="page" width="%[1]d" height="%[2]d" rx="6" fill="#ffffff"/>
%[5]s</svg>
`, chartWidth, y+20, chartTitle, chartStyle, body.String()), nil
}

func chartBars(rows []row) (bars []bar) {
	for _, p := range profiles {
		for _, name := range chartSetups {
			i := slices.IndexFunc(rows, func(r row) bool {
				return r.profile.name == p.name && r.mode.name == "one-slot" && r.setup.name == name
			})
			if i >= 0 {
				bars = append(bars, bar{p.name, name, median(rows[i].results, func(r result) float64 { return r.p99 })})
			}
		}
	}
	return bars
}

func chartText(b *strings.Builder, class string, x, y int, attributes, text string) {
	fmt.Fprintf(b, `<text class="%s" x="%d" y="%d" fill="%s" %s>%s</text>`+"\n",
		class, x, y, chartColours[class], attributes, html.EscapeString(text))
}
