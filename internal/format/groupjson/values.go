package groupjson

import (
	"bytes"
	"math"
	"strconv"

	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/internal/words"
)

// An Error describes an invalid value and gives its path.
type Error = jsonread.Error

func problem(format string, args ...any) error { return jsonread.Errorf(0, format, args...) }

// checkSyntax also limits the nesting depth of text.
func checkSyntax(text []byte) error {
	if column, err := jsonread.Check(text); err != nil {
		return problem("not JSON: %v (byte %d)", err, column)
	}
	return nil
}

// optional reads a string, or "" for null.
func (d *decoder) optional() (string, error) {
	if d.Null() {
		return "", nil
	}
	return d.ReadString()
}

func (d *decoder) int() (int32, error) {
	token, err := d.Numeral("a whole number")
	if err != nil {
		return 0, err
	}
	if bytes.ContainsAny(token, ".eE") {
		return 0, problem("expected a whole number without fraction or exponent, not %s", truncate(token))
	}
	n, err := strconv.ParseInt(string(token), 10, 32)
	if err != nil {
		return 0, problem("%s is not within %d..%d", truncate(token), math.MinInt32, math.MaxInt32)
	}
	return int32(n), nil
}

func (d *decoder) float() (float64, error) {
	token, err := d.Numeral("a number")
	if err != nil {
		return 0, err
	}
	return parseFloat(token)
}

func parseFloat(token []byte) (float64, error) {
	f, err := strconv.ParseFloat(string(token), 64)
	if err != nil {
		return 0, problem("%s is out of range for a number", truncate(token))
	}
	return f, nil
}

// truncate shortens a token for an error message.
func truncate(token []byte) string { return words.Clip(string(token), 40) }
