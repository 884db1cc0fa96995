package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/stats"
)

const chartTitle = "How long partitions are silent when a third member joins"

// The chart's layout.
const (
	chartWidth = 820
	chartLeft  = 280 // x coordinate at which the axis starts
	chartRight = 690
	chartTop   = 112
	chartRow   = 24 // row height; each client has rows for kept and moved partitions
	chartGap   = 14 // vertical space between clients
	chartFirst = 10.0
	chartLast  = 10_000.0 // the end of the logarithmic axis, in ms
)

// chartStyle has the colours for dark mode. Light colours are attributes of the
// shapes, for viewers without CSS.
const chartStyle = `<style>
@media (prefers-color-scheme: dark) {
  .page { fill: #161b22 } .text { fill: #e6edf3 } .faint { fill: #9aa4af } .grid { stroke: #343c46 }
  .move { stroke: #f0883e; fill: #f0883e } .stay { stroke: #6cb6ff; fill: #161b22 } .control { stroke: #9aa4af }
}
</style>`

// drawChart returns an SVG image of each client's median and longest delivery
// gap, separately for partitions that kept their owner and partitions that
// moved. A line marks the median gap of the control reader.
func drawChart(list []client, byClient []gaps) string {
	bottom := chartTop + len(list)*(2*chartRow+chartGap)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`role="img" font-family="system-ui, sans-serif" font-size="13">`+"\n", chartWidth, bottom+58)
	fmt.Fprintf(&b, "<title>%s</title>\n%s\n", chartTitle, chartStyle)
	fmt.Fprintf(&b, `<rect class="page" width="%d" height="%d" rx="6" fill="#ffffff"/>`+"\n", chartWidth, bottom+58)
	chartText(&b, "text", 24, 32, "start", `font-size="16" font-weight="600"`, chartTitle)
	chartText(&b, "faint", 24, 54, "start", "", fmt.Sprintf("The longest time in which nothing of a partition was "+
		"delivered. Real brokers, %d partitions, a record each %v.", usualPartitions, usualInterval))
	chartText(&b, "faint", chartWidth-24, chartTop-16, "end", "", "median / longest")
	drawAxis(&b, bottom)
	drawControl(&b, bottom, stats.Median(joinGaps(byClient).control))
	for i, c := range list {
		y := chartTop + i*(2*chartRow+chartGap) + chartRow/2
		chartText(&b, "text", 24, y+5, "start", `font-weight="600"`, c.name)
		drawGaps(&b, "stay", y, byClient[i].kept)
		drawGaps(&b, "move", y+chartRow, byClient[i].moved)
	}
	b.WriteString("</svg>\n")
	return b.String()
}

// chartX converts milliseconds to an x coordinate.
func chartX(ms float64) float64 {
	part := math.Log(max(chartFirst, min(chartLast, ms))/chartFirst) / math.Log(chartLast/chartFirst)
	return chartLeft + part*(chartRight-chartLeft)
}

func chartText(b *strings.Builder, class string, x, y int, anchor, more, text string) {
	fill := "#1f2328"
	if class == "faint" {
		fill = "#59636e"
	}
	fmt.Fprintf(b, `<text class="%s" x="%d" y="%d" text-anchor="%s" fill="%s" %s>%s</text>`+"\n",
		class, x, y, anchor, fill, more, html.EscapeString(text))
}

func drawAxis(b *strings.Builder, bottom int) {
	for _, tick := range []struct {
		ms    float64
		label string
	}{{10, "10 ms"}, {30, "30 ms"}, {100, "100 ms"}, {300, "300 ms"}, {1000, "1 s"}, {3000, "3 s"}, {10_000, "10 s"}} {
		x := chartX(tick.ms)
		fmt.Fprintf(b, `<line class="grid" x1="%.1f" y1="%d" x2="%.1[1]f" y2="%[3]d" stroke="#d1d9e0"/>`+"\n",
			x, chartTop-6, bottom)
		chartText(b, "faint", int(math.Round(x)), bottom+20, "middle", "", tick.label)
	}
	chartText(b, "faint", (chartLeft+chartRight)/2, bottom+42, "middle", "",
		"logarithmic; a dot is the median, its line ends at the longest")
}

// drawControl draws the median gap of the control reader, in milliseconds.
func drawControl(b *strings.Builder, bottom int, gap float64) {
	x := chartX(gap)
	fmt.Fprintf(b, `<line class="control" x1="%.1f" y1="%d" x2="%.1[1]f" y2="%[3]d" stroke="#59636e" stroke-width="1.5" `+
		`stroke-dasharray="5 4"/>`+"\n", x, chartTop-10, bottom)
	chartText(b, "faint", int(math.Round(x)), chartTop-16, "middle", "", fmt.Sprintf("control reader, %.0f ms", gap))
}

// drawGaps draws the median gap as a dot, with a line to the longest. The
// dot is filled for moved partitions.
func drawGaps(b *strings.Builder, kind string, y int, list []float64) {
	chartText(b, "faint", chartLeft-14, y+5, "end", "", kind)
	if len(list) == 0 {
		chartText(b, "faint", chartWidth-24, y+5, "end", "", none)
		return
	}
	stroke, fill := "#bc4c00", "#bc4c00"
	if kind == "stay" {
		stroke, fill = "#0969da", "#ffffff"
	}
	from, to := chartX(stats.Median(list)), chartX(slices.Max(list))
	fmt.Fprintf(b, `<line class="%s" x1="%.1f" y1="%d" x2="%.1f" y2="%[3]d" stroke="%[5]s" stroke-width="2.5"/>`+"\n",
		kind, from, y, to, stroke)
	fmt.Fprintf(b, `<line class="%s" x1="%.1f" y1="%d" x2="%.1[2]f" y2="%[4]d" stroke="%[5]s" stroke-width="2.5"/>`+"\n",
		kind, to, y-5, y+5, stroke)
	fmt.Fprintf(b, `<circle class="%s" cx="%.1f" cy="%d" r="5" stroke="%s" stroke-width="2" fill="%s"/>`+"\n",
		kind, from, y, stroke, fill)
	chartText(b, "text", chartWidth-24, y+5, "end", "", spread(list)+" ms")
}
