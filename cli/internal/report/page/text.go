package page

import (
	"encoding/json"
	"math"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
	numbers "golang.org/x/text/number"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// separator is the thousands separator, a narrow no-break space.
const separator = "\u202f"

// grouped formats an integer with thousands separators.
func grouped[T int | int32 | int64](n T) string { return decimal(float64(n)) }

// decimal formats a number with thousands separators and up to two decimals.
func decimal(x float64) string {
	if math.Abs(x) < 10_000 { // four digits need no separator
		return output.Number(x)
	}
	text := message.NewPrinter(language.English).Sprint(numbers.Decimal(x, numbers.MaxFractionDigits(2)))
	return strings.ReplaceAll(text, ",", separator)
}

// count formats a number with a singular or plural noun.
func count(n int, noun string) string { return grouped(n) + " " + words.Plural(n, noun) }

// exact formats x at full precision. It returns "" if the displayed text
// already has full precision.
func exact(x float64, shown string) string {
	text, err := json.Marshal(x)
	if err != nil || string(text) == strings.ReplaceAll(shown, separator, "") {
		return ""
	}
	return string(text)
}
