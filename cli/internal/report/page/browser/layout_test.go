package browser

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	report "github.com/assignkit/assignkit/cli/internal/report/page"
)

// layoutFaults is a script that lists what is wrong with a page's layout.
const layoutFaults = `(() => {
	const faults = [], width = document.documentElement.clientWidth;
	const all = (selector, root = document) => [...root.querySelectorAll(selector)].filter(e => e.checkVisibility());
	const box = e => e.getBoundingClientRect();

	if (document.documentElement.scrollWidth > width) faults.push('the page scrolls sideways');
	for (const e of all('caption, figcaption, h1, h2, h3, p:not(.unseen), dt, dd, pre, output')) {
		const text = document.createRange();
		text.selectNodeContents(e);
		const edge = box(e.closest('.scroll') || e).right;
		if (box(text).right > edge + 1 || e.scrollHeight > e.clientHeight + 2) faults.push('cut: ' + e.textContent);
	}

	for (const cards of all('.cards')) {
		const rows = [...Map.groupBy(cards.children, card => box(card).top).values()].map(row => row.length);
		if (rows.includes(1) && Math.max(...rows) > 1) faults.push('rows of ' + rows + ' cards');
	}
	for (const plot of all('.plot')) {
		const figure = plot.closest('figure'), share = box(plot).width / box(figure).width;
		const named = all('.label', figure).some(label => label.textContent);
		if (share < (named ? 0.65 : 0.85)) faults.push(plot.dataset.kind + ' fills ' + share);
	}

	const size = e => parseFloat(getComputedStyle(e).fontSize), verdict = document.querySelector('header .lead');
	for (const e of verdict ? all('body *:not(header .lead)') : []) {
		if (size(e) >= size(verdict)) faults.push('as large as the verdict: ' + e.tagName);
	}
	return faults;
})()`

// checkLayout checks a page at a width for each arrangement of cards.
func checkLayout(b *tab, name string) {
	b.t.Helper()
	for _, width := range []int64{390, 720, 920, 1280, 1700} {
		b.run(chromedp.EmulateViewport(width, 844))
		if faults := eval[[]string](b, layoutFaults); len(faults) > 0 {
			b.t.Errorf("faults at %d pixels = %q, want none", width, faults)
		}
		if width == 390 || width == 1280 {
			b.picture(fmt.Sprint(name, "-", width, "-light"))
		}
	}

	b.run(dark(""))
	for _, width := range []int64{390, 1280} {
		b.run(chromedp.EmulateViewport(width, 844))
		b.picture(fmt.Sprint(name, "-", width, "-dark"))
	}
	b.quiet()
}

func TestLayout(t *testing.T) {
	strategies := []string{
		"sticky", "range-even", "roundrobin", "range", "sticky?cooperative", "sticky?per_topic", "uniform",
	}
	for _, n := range []int{1, 2, 3, 4, 7} {
		name := fmt.Sprint("simulate-", n)
		t.Run(name, func(t *testing.T) {
			file, _ := simulate(t, realIDs, "-s", strings.Join(strategies[:n], ","))
			checkLayout(open(t, file), name)
		})
	}
	for _, n := range []int{3, 4} {
		name := fmt.Sprint("bench-", n)
		t.Run(name, func(t *testing.T) {
			file, _ := page(t, "bench", "-w", "rolling,mixed", "--seeds", "2", "-s", strings.Join(strategies[:n], ","))
			checkLayout(open(t, file), name)
		})
	}
	t.Run("replay", func(t *testing.T) {
		saved := filepath.Join(t.TempDir(), "trace.jsonl")
		page(t, "history", "-g", "nightly", "--brokers", "embedded", "--save", saved)
		file, _ := page(t, "replay", saved, "-s", "sticky,range-even")
		checkLayout(open(t, file), "replay")
	})
}

const setting = "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"

// opening writes a page with every part of the opening, and returns its path.
func opening(t *testing.T) string {
	t.Helper()
	var html bytes.Buffer
	err := report.Write(&html, &report.Data{
		Title: "Strategy benchmark", Command: "assignctl bench --import mill.txt --html page.html",
		Description: []report.Fact{
			{Label: "group mill", Text: "24 partitions of 1 topic, 12 dynamic members on 3 hosts"},
			{Label: "now", Text: "2 partitions on each member, assigned by range"},
			{Label: "client", Text: "Java, as in consumer-mill-1-08d12dfd-0b1d-4c3e-9f20-5d6e7f00000d"},
			{Label: "assumed", Text: "every member subscribes to all topics, and each address is one pod"},
		},
		Doubts:  []string{"The input omits idle members, so the group may have more."},
		Verdict: "sticky would do better than range: it stays balanced, and moves fewer partitions in a deploy.",
		Advice: []report.Advice{
			{Text: "In Java, set:", Line: setting},
			{Text: "Preview the way there:", Line: "assignctl migrate --from range-even --to cooperative-sticky"},
		},
		Facts: []string{"6 workloads, generated from seed 1."},
	})
	if err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(t.TempDir(), "page.html")
	if err := os.WriteFile(file, html.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestOpening(t *testing.T) {
	b := open(t, opening(t))
	tops := eval[[]float64](b, `['.description', '.doubt', '.lead', '.advice', '.command']
		.map(part => document.querySelector(part).getBoundingClientRect().top)`)
	if !slices.IsSorted(tops) {
		t.Errorf("tops of description, doubt, verdict, advice and command = %v, want ascending", tops)
	}
	checkLayout(b, "opening")

	// The line wraps on a phone, and is still selected as one.
	b.run(chromedp.EmulateViewport(390, 844), chromedp.Click(`.advice pre > code`))
	if got := eval[string](b, `getSelection().toString()`); got != setting {
		t.Errorf("a click selects %q, want %q", got, setting)
	}
}
