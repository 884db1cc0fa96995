package trace

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/jsonread"
)

// A decoder decodes the JSON values of one line, and rejects duplicate keys.
type decoder struct{ jsonread.Reader }

// maxNames limits the interned strings that are carried over to the next line.
const maxNames = 1 << 14

// start begins to read a line that has passed the syntax check.
func (d *decoder) start(line []byte) {
	if len(d.Names) > maxNames {
		clear(d.Names)
	}
	d.Reset(line)
}

// withColumn converts a JSON decoding error to an [Error] with a column. The
// caller adds the file and the line.
func withColumn(err error) *Error {
	if e, ok := errors.AsType[*jsonread.Error](err); ok {
		return &Error{Column: e.Offset + 1, Err: e}
	}
	return &Error{Err: err}
}

// pathStep formats a key for the JSON path in an error. It quotes the key
// unless the key looks like a field name.
func pathStep(key string) string {
	for _, c := range key {
		if (c < 'a' || c > 'z') && c != '_' {
			return jsonread.Key(key)
		}
	}
	return key
}

// skip ignores a value. It returns nil, so that callbacks can return its
// result.
func (d *decoder) skip() error {
	d.Value()
	return nil
}

func (d *decoder) bool() (bool, error) {
	switch d.Peek() {
	case 't', 'f':
		return d.Value()[0] == 't', nil
	}
	return false, d.Expected("true or false")
}

func (d *decoder) float() (float64, error) {
	n, err := d.Numeral("a number")
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(string(n), 64)
	if err != nil {
		return 0, d.Invalid("%.40s is out of range for a number", n)
	}
	return f, nil
}

func (d *decoder) int() (int32, error) {
	n, err := d.Numeral("a whole number")
	if err != nil {
		return 0, err
	}
	i, err := strconv.ParseInt(string(n), 10, 32)
	if err != nil {
		return 0, d.Invalid("%.40s is not a whole number within %d..%d", n, math.MinInt32, math.MaxInt32)
	}
	return int32(i), nil
}

func (d *decoder) time() (time.Time, error) {
	if d.Peek() != '"' {
		return time.Time{}, d.Expected("a time")
	}
	s := strings.Trim(string(d.Value()), `"`) // a timestamp contains no JSON escapes
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return t, d.Invalid("%.40q is not a time such as 2026-01-02T15:04:05.6Z", s)
	}
	return t.UTC(), nil
}
