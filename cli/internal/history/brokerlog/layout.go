package brokerlog

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/limited"
)

// maxRecord limits the size of a line or JSON object. It is large because one
// object may hold an entire log export.
const maxRecord = 64 << 20

// records passes each line of the input to a callback. It joins a multi-line
// JSON object into one line. It calls the check function after every line and
// stops at the first error. It returns the number of the last line read.
func records(in io.Reader, each func(number int, text string), check func() error) (number int, err error) {
	lines := limited.Lines(in, maxRecord)

	// A pretty-printed object is recognized by its layout: an opening brace on
	// its own line, lines that are indented further, and a closing brace.
	var object []string
	var indent, size int
	flush := func(next int) { // emits buffered lines that turned out not to be a JSON object
		for i, text := range object {
			each(next-len(object)+i, text)
		}
		object = nil
	}

	for number = 1; lines.Scan(); number++ {
		text := strings.TrimSuffix(strings.TrimSuffix(lines.Text(), "\n"), "\r")
		text = strings.ReplaceAll(text, "\u00a0", " ") // text pasted from the web has no-break spaces
		body := strings.TrimLeft(text, " \t")
		switch depth := len(text) - len(body); {
		case object != nil && (depth > indent || body == "") && size < maxRecord:
			object = append(object, text)
			size += len(text) + 1
			continue
		case object != nil && strings.HasPrefix(body, "}"):
			each(number-len(object), strings.Join(object, "")+"}")
			object = nil
			text = body[1:]
		default:
			flush(number)
			indent = depth
			size = 0
		}

		// In an array, a bracket or a comma can precede the opening brace.
		if strings.Trim(text, " \t,[") == "{" {
			object = []string{"{"}
		} else {
			each(number, text)
		}
		if err := check(); err != nil {
			return number, err
		}
	}

	flush(number)
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return number, fmt.Errorf("the line is longer than %d MiB", maxRecord>>20)
	}
	return number, lines.Err()
}

var (
	jsonStart = lazy.Regexp(`(\[\s*)?\{\s*"`)
	timeKey   = lazy.Regexp(`(?i)time|^(@?t|ts|date)$`)
	// arrivalKey matches the JSON keys for the time at which a log collector
	// received the message.
	arrivalKey = lazy.Regexp(`(?i)ingest|receive|observed|index|monotonic`)
	// quoted matches a quoted CSV field or logfmt value.
	quoted = lazy.Regexp(`(?:^|[,;\t=])"((?:[^"\\]|""|\\.)*)"`)
)

// unwrap strips JSON and quoting from text, and passes each message that
// mentions the group to a callback. It also passes the surrounding fields,
// which may hold the message's timestamp.
func unwrap(text string, outer []string, mention *regexp.Regexp, take func(text string, outer []string)) {
	if !strings.Contains(text, `"`) { // most lines have no quotes, and can skip the slow searches below
		if mention.MatchString(text) {
			take(text, outer)
		}
		return
	}
	if at := jsonStart().FindStringIndex(text); at != nil && !mention.MatchString(text[:at[0]]) {
		decoder := json.NewDecoder(strings.NewReader(text[at[0]:]))
		decoder.UseNumber()
		var value any
		if decoder.Decode(&value) == nil {
			walk(value, slices.Concat([]string{text[:at[0]]}, outer), func(text string, outer []string) {
				unwrap(text, outer, mention, take)
			})
			return
		}
	}
	first := mention.FindStringIndex(text)
	if first == nil {
		return
	}
	for _, at := range quoted().FindAllStringSubmatchIndex(text, -1) {
		if at[2] <= first[0] && first[0] < at[3] {
			field := strings.ReplaceAll(text[at[2]:at[3]], `""`, `"`)
			unwrap(field, slices.Concat([]string{text[:at[0]], text[at[1]:]}, outer), mention, take)
			return
		}
	}
	take(text, outer)
}

// walk passes every string in a JSON value to a callback, regardless of the
// string's key. It also passes the time fields of the enclosing objects.
func walk(value any, outer []string, each func(text string, outer []string)) {
	switch v := value.(type) {
	case string:
		each(v, outer)
	case []any:
		if len(v) > 1 { // Loki writes [time, message]
			if first, _ := v[0].(string); unixTime().FindString(first) == first {
				outer = slices.Concat([]string{first}, outer)
			}
		}
		for _, item := range v {
			walk(item, outer, each)
		}
	case map[string]any:
		keys := slices.Sorted(maps.Keys(v))
		var times []string
		for _, key := range keys {
			// Log4j 2 writes the timestamp as an object named "instant".
			if instant, ok := v[key].(map[string]any); ok && key == "instant" {
				nanos, _ := strconv.Atoi(fmt.Sprint(instant["nanoOfSecond"]))
				times = append(times, fmt.Sprintf("%v.%09d", instant["epochSecond"], nanos))
			} else if timeKey().MatchString(key) && !arrivalKey().MatchString(key) {
				times = append(times, fmt.Sprint(v[key]))
			}
		}
		for _, key := range keys {
			walk(v[key], slices.Concat(times, outer), each)
		}
	}
}
