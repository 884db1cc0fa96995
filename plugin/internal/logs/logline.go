package logs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"strings"
)

// The JSON keys of a log line, which match go-hclog's.
const (
	timeKey    = "@timestamp"
	messageKey = "@message"
	levelKey   = "@level"
)

// These translate slog's built-in keys to those of a log line, and back.
var (
	lineKeys = map[string]string{slog.TimeKey: timeKey, slog.MessageKey: messageKey, slog.LevelKey: levelKey}
	slogKeys = map[string]string{timeKey: slog.TimeKey, messageKey: slog.MessageKey, levelKey: slog.LevelKey}
)

// NewHandler returns a handler that writes JSON lines for the application to
// parse. The format is go-hclog's, which plugins in other languages may also
// use.
func NewHandler(w io.Writer) slog.Handler {
	renameKey := func(groups []string, attr slog.Attr) slog.Attr {
		if len(groups) == 0 { // built-in keys precede any attributes with the same name
			attr.Key = cmp.Or(lineKeys[attr.Key], attr.Key)
		}
		return attr
	}
	return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: renameKey})
}

// A logLine is a line that a plugin has written.
type logLine struct {
	level   slog.Level
	message string
	attrs   []slog.Attr
}

// parseLogLine parses a JSON log line in go-hclog's format, and drops its
// timestamp. Any other line becomes a message at level Info.
func parseLogLine(line string) logLine {
	plain := logLine{level: slog.LevelInfo, message: line}
	if !strings.HasPrefix(line, "{") {
		return plain
	}
	fields, err := decodeAttrs([]byte(line))
	if err != nil {
		return plain
	}

	var parsed logLine
	seen := map[string]bool{}
	for _, field := range fields {
		// The first use of a reserved key belongs to the record itself.
		key := field.Key
		if first := !seen[key]; first {
			seen[key] = true
			switch key {
			case timeKey:
				continue
			case messageKey:
				parsed.message = field.Value.String()
				continue
			case levelKey:
				parsed.level = levelOf(field.Value.String())
				continue
			}
		}

		// A later use is an attribute called time, msg or level, which
		// NewHandler renamed along with the record's own keys.
		field.Key = cmp.Or(slogKeys[key], key)
		parsed.attrs = append(parsed.attrs, field)
	}

	if !seen[messageKey] {
		return plain
	}
	return parsed
}

// levelOf parses level names of slog and other loggers. The default is Info.
func levelOf(name string) (level slog.Level) {
	if level.UnmarshalText([]byte(name)) == nil {
		return level
	}

	switch strings.ToLower(name) {
	case "trace":
		return slog.LevelDebug - 4
	case "warning":
		return slog.LevelWarn
	case "critical", "fatal":
		return slog.LevelError
	}
	return slog.LevelInfo
}

// decodeAttrs converts a JSON object to log attributes, keeping their order.
func decodeAttrs(object []byte) ([]slog.Attr, error) {
	decoder := json.NewDecoder(bytes.NewReader(object))
	decoder.UseNumber()
	if token, err := decoder.Token(); err != nil || token != json.Delim('{') {
		return nil, errors.Join(err, errors.New("no object"))
	}

	attrs, err := decodeGroup(decoder)
	if err != nil {
		return nil, err
	}

	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("more than an object")
	}
	return attrs, nil
}

// decodeGroup decodes a JSON object whose opening brace has been read.
func decodeGroup(decoder *json.Decoder) ([]slog.Attr, error) {
	var attrs []slog.Attr
	for decoder.More() {
		token, err := decoder.Token()
		if err != nil {
			return nil, err
		}
		key, ok := token.(string)
		if !ok {
			return nil, errors.New("a key is no text")
		}

		value, err := decodeValue(decoder)
		if err != nil {
			return nil, err
		}
		attrs = append(attrs, slog.Attr{Key: key, Value: value})
	}

	_, err := decoder.Token() // the closing brace
	return attrs, err
}

// decodeValue decodes the next JSON value. Integers that fit an int64 stay
// exact.
func decodeValue(decoder *json.Decoder) (slog.Value, error) {
	token, err := decoder.Token()
	if err != nil {
		return slog.Value{}, err
	}

	switch v := token.(type) {
	case string:
		return slog.StringValue(v), nil
	case bool:
		return slog.BoolValue(v), nil
	case json.Number:
		if i, err := v.Int64(); err == nil {
			return slog.Int64Value(i), nil
		}
		f, err := v.Float64()
		return slog.Float64Value(f), err
	case json.Delim:
		if v == '{' {
			attrs, err := decodeGroup(decoder)
			return slog.GroupValue(attrs...), err
		}
		return decodeList(decoder)
	}
	return slog.AnyValue(nil), nil // JSON's null
}

// decodeList decodes a JSON array whose opening bracket has been read.
func decodeList(decoder *json.Decoder) (slog.Value, error) {
	list := []any{}
	for decoder.More() {
		value, err := decodeValue(decoder)
		if err != nil {
			return slog.Value{}, err
		}
		list = append(list, plainValue(value))
	}

	_, err := decoder.Token() // the closing bracket
	return slog.AnyValue(list), err
}

// plainValue converts v to an ordinary Go value. This is needed because slog
// does not support attribute groups inside lists.
func plainValue(v slog.Value) any {
	if v.Kind() != slog.KindGroup {
		return v.Any()
	}

	out := map[string]any{}
	for _, a := range v.Group() {
		out[a.Key] = plainValue(a.Value)
	}
	return out
}

func (l *logLine) log(ctx context.Context, to *slog.Logger) {
	to.LogAttrs(ctx, l.level, l.message, l.attrs...)
}
