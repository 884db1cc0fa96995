package page

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// separator is the thousands separator, a narrow no-break space.
const separator = "\u202f"

// grouped formats an integer with thousands separators.
func grouped[T int | int32 | int64](n T) string { return group(strconv.FormatInt(int64(n), 10)) }

// decimal formats a number with thousands separators and up to two decimals.
func decimal(x float64) string {
	whole, rest, decimals := strings.Cut(output.Number(x), ".")
	if !decimals {
		return group(whole)
	}
	return group(whole) + "." + rest
}

func group(digits string) string {
	sign := ""
	if strings.HasPrefix(digits, "-") {
		sign, digits = "-", digits[1:]
	}
	if len(digits) < 5 { // four digits need no separator
		return sign + digits
	}
	head := len(digits) % 3
	parts := []string{}
	if head > 0 {
		parts = append(parts, digits[:head])
	}
	for i := head; i < len(digits); i += 3 {
		parts = append(parts, digits[i:i+3])
	}
	return sign + strings.Join(parts, separator)
}

// count formats a number with a singular or plural noun.
func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return grouped(n) + " " + noun + "s"
}

// exact formats x at full precision. It returns "" if the displayed text
// already has full precision.
func exact(x float64, shown string) string {
	if math.IsNaN(x) {
		return ""
	}
	text, err := json.Marshal(x)
	if err != nil || string(text) == strings.ReplaceAll(shown, separator, "") {
		return ""
	}
	return string(text)
}
