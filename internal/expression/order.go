package expression

// This file compares text. It refuses sizes, durations and versions whose order
// as text gives another result than their values would.

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// A comparison holds what the source says about one <, <=, > or >=.
type comparison struct {
	operator string
	names    bool // an operand is a name, so "1g" is no size
	versions bool // an operand is called a version, so "1.10" is no decimal
}

var (
	nameFields  = []string{"id", "instance", "host", "rack", "leader_rack", "topic", "owner", "name"}
	versionWord = regexp.MustCompile(`version|release|(^|[^a-z])ver($|[^a-z])`)
)

// checkComparison notes what a comparison is about, and checks it at once if
// both operands are literals.
func (r *reader) checkComparison(n *ast.BinaryNode) {
	c := comparison{
		operator: n.Operator,
		names:    slices.Contains(nameFields, fieldOf(n.Left)) || slices.Contains(nameFields, fieldOf(n.Right)),
		versions: r.lets.uses(n, r.namesVersion),
	}
	r.comparisons[n.Location()] = c

	a, b, ok := both[*ast.StringNode](n.Left, n.Right)
	if !ok {
		return
	}
	if _, wrong := c.check(a.Value, b.Value, compareText(a.Value, b.Value)); wrong != nil {
		r.refuse(n.Location().From, wrong.problem, wrong.hint)
	}
}

// mentionsVersion is true for minVersion and app_ver, but not for conversion.
func mentionsVersion(text string) bool {
	return versionWord.MatchString(strings.ReplaceAll(strings.ToLower(text), "conversion", ""))
}

func (r *reader) namesVersion(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.StringNode:
		return mentionsVersion(n.Value)
	case *ast.IdentifierNode:
		return mentionsVersion(n.Value)
	case *ast.PointerNode: // the name is in the loop's list
		return n.Type().Kind() == reflect.String && mentionsVersion(r.source)
	}
	return false
}

// compare orders two values, and compares numeric strings as numbers. Labels
// are always strings, and users expect "16" to be greater than "4". The third
// argument is the [comparison], and the fourth the environment.
func compare(x ...any) (any, error) {
	a, b, ok := both[string](x[0], x[1])
	switch {
	case ok:
		order := compareText(a, b)
		if meant, wrong := x[2].(*comparison).check(a, b, order); wrong != nil {
			return resolveMisread(x[3], order, meant, wrong)
		}
		return order, nil
	case runtime.Less(x[0], x[1]):
		return -1, nil
	case runtime.More(x[0], x[1]):
		return 1, nil
	}
	return 0, nil
}

func compareText(a, b string) int {
	if m, ok := parseNumber(a); ok {
		if n, ok := parseNumber(b); ok && m != n {
			return cmp.Compare(m, n)
		}
	}
	return cmp.Compare(a, b)
}

// holds returns the comparison's result for operands in the given order.
func (c comparison) holds(order int) bool {
	if order == 0 {
		return strings.HasSuffix(c.operator, "=")
	}
	return order < 0 == strings.HasPrefix(c.operator, "<")
}

// check fails if the values of a and b would give another result than order.
// It then also returns the order of the values.
func (c comparison) check(a, b string, order int) (meant int, wrong *misreadError) {
	if c.names || !startsAsNumber(a) || !startsAsNumber(b) {
		return order, nil
	}

	var hint string
	if x, y, ok := quantities(a, b); ok && c.holds(cmp.Compare(x, y)) != c.holds(order) {
		meant = cmp.Compare(x, y)
		unit := strings.TrimLeft(cmp.Or(unitOf(b), unitOf(a)), " ")
		hint = fmt.Sprintf("use one unit, and compare numbers, as in float(trimSuffix(x, %.10q))", unit)
	}
	if part, byParts := c.versionOrder(a, b); byParts != 0 && c.holds(byParts) != c.holds(order) {
		meant = byParts
		hint = fmt.Sprintf(`compare versions part by part, as in int(split(trimPrefix(x, "v"), ".")[%d]), `+
			"and decimals with float(x)", part)
	}
	if hint == "" {
		return order, nil
	}

	problem := fmt.Sprintf("%.40q %s %.40q would be %t, because they are text", a, c.operator, b, c.holds(order))
	return meant, &misreadError{problem: problem, hint: hint}
}

func startsAsNumber(text string) bool {
	text = strings.TrimPrefix(text, "v")
	return text != "" && text[0] >= '0' && text[0] <= '9'
}

// quantities returns the values of two durations or two sizes.
func quantities(a, b string) (x, y float64, ok bool) {
	if unitOf(a) == "" && unitOf(b) == "" {
		return 0, 0, false
	}

	x, ok = parseDuration(a)
	y, too := parseDuration(b)
	if ok && too {
		return x, y, true
	}

	x, ok = parseSize(a, b)
	y, too = parseSize(b, a)
	return x, y, ok && too
}

// parseDuration returns the seconds in a duration of Go's, or in whole days.
func parseDuration(text string) (float64, bool) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(days)
		return float64(n) * 24 * 60 * 60, err == nil
	}
	duration, err := time.ParseDuration(text)
	return duration.Seconds(), err == nil
}

// units has the suffixes of Kubernetes' quantities and of the JVM's heap sizes,
// without a final B.
var units = map[string]float64{
	"": 1, "%": 1, "k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "m": 1 << 20, "g": 1 << 30,
	"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40,
}

// parseSize returns the value of a size that is compared with another.
func parseSize(text, other string) (float64, bool) {
	suffix := unitOf(text)
	prefix := strings.TrimSuffix(strings.TrimLeft(suffix, " "), "B")
	if len(prefix) == 2 { // a lone b is more likely a zone's letter
		prefix = strings.TrimSuffix(prefix, "b")
	}
	unit, known := units[prefix]

	// Beside a plain number, "m" is Kubernetes' thousandth of a CPU. Beside a
	// unit, it is the JVM's megabyte.
	x, ok := parseNumber(strings.TrimSuffix(text, suffix))
	if suffix == "m" && unitOf(other) == "" {
		return x / 1000, ok
	}
	return x * unit, known && ok
}

func unitOf(size string) string { return strings.TrimLeft(size, "0123456789.") }

// versionOrder returns the first part in which two versions differ, and their
// order. The order is 0 if no part differs, or if they may be no versions.
func (c comparison) versionOrder(a, b string) (part, order int) {
	a, _, _ = strings.Cut(a, "-") // as in 1.2.3-rc1
	b, _, _ = strings.Cut(b, "-")
	x, y := versionParts(a), versionParts(b)

	// Two parts may be a decimal, and four an IP address.
	parts := max(len(x), len(y))
	if !c.versions && parts != 3 && !strings.HasPrefix(a, "v") && !strings.HasPrefix(b, "v") {
		return 0, 0
	}

	for part := range min(len(x), len(y)) {
		if x[part] != y[part] {
			return part, cmp.Compare(x[part], y[part])
		}
	}
	return 0, 0
}

// versionParts returns the numbers in a text such as v1.2.3, or nil.
func versionParts(text string) (parts []int) {
	for part := range strings.SplitSeq(strings.TrimPrefix(text, "v"), ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		parts = append(parts, n)
	}
	return parts
}
