//go:build e2e

package conformance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// Members of other releases and clients read these bytes, so they must not
// change by accident. A wrapper does not change them either.
func TestJoinsAndAssignments(t *testing.T) {
	policies := map[string]func(*cell) string{
		"range":       func(*cell) string { return "range" },
		"rules":       func(c *cell) string { return c.rules("true") },
		"cooperative": func(c *cell) string { return c.rules("true") + "?cooperative" },
		"hooks":       func(c *cell) string { return c.probe() + "?cooperative" },
		"last-resort": func(c *cell) string { return c.probe() + "?broken" },
		"fallback":    func(c *cell) string { return c.probe() + "?broken&constrained&cooperative" },
	}
	files := map[string]string{"Consumer": "consumer", "franz-go": "franz", wrapper: "saramawrap", "Java": "java"}

	for _, h := range hosts {
		if files[h.name] == "" {
			continue
		}
		for name, policy := range policies {
			for _, wraps := range []bool{false, true} {
				t.Run(fmt.Sprint(files[h.name], "/", name, "/wrapped=", wraps), func(t *testing.T) {
					t.Parallel()
					c := &cell{T: t, host: h, dir: t.TempDir(), topic: "t", tier: "gold", wraps: wraps}
					c.eagerSarama, c.unmeasured = true, true

					c.start(policy(c))
					c.rebalance()

					golden.Check(t, "testdata/"+files[h.name]+"-"+name+".hex", c.bytes())
				})
			}
		}
	}
}

// noteBytes records a message, unless it repeats an earlier one, as a retried
// request does.
func (c *cell) noteBytes(kind string, data []byte) {
	line := fmt.Sprintf("%s %x\n", kind, data)
	c.update(func() {
		if !slices.Contains(c.wire, line) {
			c.wire = append(c.wire, line)
		}
	})
}

func (c *cell) bytes() (text string) {
	c.update(func() { text = strings.Join(c.wire, "") })
	return text
}
