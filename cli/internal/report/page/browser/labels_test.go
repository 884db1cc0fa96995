package browser

import (
	"slices"
	"strings"
	"testing"
)

// realIDs is a scenario with realistic, long member IDs. Its initial assignment
// is unbalanced, so the sticky strategy moves a partition at the start.
const realIDs = `
topics: {com.example.billing.invoice-events.v2: 12}
members:
  - id: consumer-billing-invoice-processor-1-0b7c61f2-5d1e-4c58-9a43-7e2f0c9d8b11
    owned: {com.example.billing.invoice-events.v2: [0, 1, 2, 3, 4]}
  - id: consumer-billing-invoice-processor-1-c94e02aa-31b7-4f06-8d25-64a1be70f3c2
    owned: {com.example.billing.invoice-events.v2: [5, 6, 7, 8]}
  - id: consumer-billing-invoice-processor-1-f6de8a35-97c0-42eb-b1d4-08c35a6e2947
    owned: {com.example.billing.invoice-events.v2: [9, 10, 11]}
events: [{deploy: consumer-*}]
`

func TestRealIDs(t *testing.T) {
	file, _ := simulate(t, realIDs)
	b := open(t, file)
	// The end of a label is never truncated. Both the label's end and its
	// colour swatch must lie within the row.
	ends := eval[[]string](b, `[...document.querySelectorAll('.names li')].map(li => {
		const row = li.getBoundingClientRect(), end = li.firstChild.lastChild, range = document.createRange();
		range.selectNode(end);
		const boxes = [range, ...li.querySelectorAll('.key')].map(e => e.getBoundingClientRect());
		const visible = boxes.every(r => r.width >= 10 && r.left >= row.left - 1 && r.right <= row.right + 1);
		return visible ? end.textContent : 'hidden';
	})`)
	if len(ends) != 6+12 || slices.Contains(ends, "hidden") ||
		len(slices.Compact(slices.Sorted(slices.Values(ends)))) != len(ends) ||
		!slices.Contains(ends, "r-1-f6de") || !slices.Contains(ends, "1-f6de~2") {
		t.Errorf("ends of labels: %q", ends)
	}
	summary := eval[[]string](b,
		`[...document.querySelector('.case table').tBodies[0].rows[0].cells].map(c => c.textContent)`)
	chart := eval[string](b, `document.querySelector('[data-kind=moves] svg').getAttribute('aria-label')`)
	if want := summary[2] + " after the start and 1 at the start"; summary[1] != "1" || !strings.Contains(chart, want) {
		t.Errorf("the table has %q, the chart %q", summary, chart)
	}
}
