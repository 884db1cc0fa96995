package trace

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/jsonscan"
)

// A decoder decodes the JSON values of one line, and rejects duplicate keys.
type decoder struct{ jsonscan.Reader }

// maxNames limits the interned strings that are carried over to the next line.
const maxNames = 1 << 14

func newDecoder(line []byte, names map[string]string) *decoder {
	if len(names) > maxNames {
		clear(names)
	}
	return &decoder{jsonscan.Reader{Scanner: jsonscan.Scanner{Text: line}, Names: names}}
}

// withColumn converts a JSON decoding error to an [Error] with a column. The
// caller adds the file and the line.
func withColumn(err error) *Error {
	if e, ok := errors.AsType[*jsonscan.Error](err); ok {
		return &Error{Column: e.Offset + 1, Err: e}
	}
	return &Error{Err: err}
}

// pathStep formats a key for the JSON path in an error. It quotes the key
// unless the key looks like a field name.
func pathStep(key string) string {
	for _, c := range key {
		if (c < 'a' || c > 'z') && c != '_' {
			return jsonscan.Key(key)
		}
	}
	return key
}

// skip ignores a value. It returns nil, so that callbacks can return its
// result.
func (d *decoder) skip() error {
	d.Skip()
	return nil
}

func (d *decoder) bool() (bool, error) {
	switch d.Peek() {
	case 't', 'f':
		return d.Token()[0] == 't', nil
	}
	return false, d.Expected("true or false")
}

func (d *decoder) float() (float64, error) {
	at := d.Start()
	n, err := d.Numeral("a number")
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(string(n), 64)
	if err != nil {
		return 0, jsonscan.Errorf(at, "%.40s is out of range for a number", n)
	}
	return f, nil
}

func (d *decoder) int() (int32, error) {
	at := d.Start()
	n, err := d.Numeral("a whole number")
	if err != nil {
		return 0, err
	}
	i, err := strconv.ParseInt(string(n), 10, 32)
	if err != nil {
		return 0, jsonscan.Errorf(at, "%.40s is not a whole number within %d..%d", n, math.MinInt32, math.MaxInt32)
	}
	return int32(i), nil
}

func (d *decoder) time() (time.Time, error) {
	at := d.Start()
	if d.Text[at] != '"' {
		return time.Time{}, d.Expected("a time")
	}
	s := strings.Trim(string(d.Token()), `"`) // a timestamp contains no JSON escapes
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return t, jsonscan.Errorf(at, "%.40q is not a time such as 2026-01-02T15:04:05.6Z", s)
	}
	return t.UTC(), nil
}
