package kafkacli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

var (
	// These patterns match lines around a table, such as commands and errors.
	announcement = lazy.Regexp("onsumer group [' ](.*)[' ] (has no active members|" +
		"(?:does not exist or )?is rebalancing)")
	failure      = lazy.Regexp(`\bError(?::| while executing) *(.+)|(Consumer group .* does not exist.*)`)
	summary      = lazy.Regexp(`(?:^|[ >])(GROUP|STATE|BALANCER|MEMBERS) +(\S+(?: \S+)*)$`) // rpk's summary lines
	command      = lazy.Regexp(`--describe\b|\bdescribe (?:consumer-group|cg)\b|\bgroup describe\b|^\S*[$#] \w`)
	commandGroup = lazy.Regexp(`(?:--group[= ]+|describe (?:consumer-group|cg) +|group describe +)` +
		`(?:'([^'$]+)'|"([^"$]+)"|([\pL\w/@.](?:[^\s;|&<>"'(){}$]*[\pL\w/.-])?))`)
	omission = lazy.Regexp(`^[\[(<]?(?:` + ellipsis + `|snip\b)`)
	capitals = lazy.Regexp(`^[A-Z#(][A-Z#()_ -]*$`)

	// These patterns distinguish a damaged row from a log message inside a
	// table.
	surelyRow = lazy.Regexp(`\S +\d+ +(?:\d+|-) +\d+ +(?:\d+|-)(?: |$)`)
	maybeRow  = lazy.Regexp(`^(?:\S+ +){1,2}\d+ +(?:\d+|-)(?: |$)|(?:^| )/\d+\.|` +
		`\w\(-?\d+[,)]|\w:\d+,\d|-[0-9a-f]{12}\b`)
	message = lazy.Regexp(`\d\d:\d\d:\d\d|\b(?:WARN|INFO|DEBUG|ERROR)|Exception`)

	tableText = lazy.Regexp(`TOPIC.*PARTITION|CONSUMER-ID|#MEMBERS|BALANCER|` +
		`onsumer group [\x60']|Error(?::| while)|` + surelyRow().String())

	spaces = strings.NewReplacer("\t", " ", "`", " ", "\r", "", "\n", "")
)

const wrapped = "the table is wrapped or cut off; " +
	"save the command's output to a file instead of copying it from a window"

func hasTables(text string) bool { return tableText().MatchString(text) }

// A tableReader finds tables in the input, line by line.
type tableReader struct {
	*parser
	table   *table // nil outside a table
	start   int    // the line number of the table's header
	first   string // the first word of the table's latest row; "" before the first row
	paused  bool   // a blank line has followed the latest row
	skipped bool   // a row without a header was noted, or another parser may read such rows
	headers map[string]*table
}

func (p *parser) tables(text string) error {
	r := tableReader{parser: p, skipped: hasConfluentTable(text), headers: map[string]*table{}}
	for line := range strings.Lines(text) {
		p.line++
		if len(line) > MaxLine {
			return p.fail("is longer than %d bytes", MaxLine)
		}
		if err := r.read(strings.TrimRight(spaces.Replace(line), " ")); err != nil {
			return err
		}
	}
	return nil
}

// read parses one line. It tries, in order: a row of the current table, a
// header, a remark around a table, and a row without a header.
func (r *tableReader) read(line string) error {
	row := strings.TrimSpace(line)
	if r.table != nil {
		whole := row
		row = r.table.strip(line)
		values, ok := r.table.split(row)

		// Retry without stripping the header's prefix. The prefix may be a
		// shell prompt, which the rows do not have.
		if !ok && r.first == "" && row != "" && row != whole {
			values, ok = r.table.split(whole)
			if ok {
				plain := *r.table
				plain.prefix = prefixLike("")
				r.table = &plain
				row = whole
			}
		}
		if ok {
			r.first, _, _ = strings.Cut(row, " ")
			r.paused = false
			return r.add(r.start, r.table.kind(), r.table.layout(), values)
		}
	}

	header := r.headers[line] // cached, because --all-groups repeats the same headers
	if header == nil {
		header = parseHeader(line)
	}
	if header != nil {
		// A header that was cut before its member column looks like that of a
		// table of lags. Reading on would lose all members.
		if header.kind() == lagRows && endsInPartOfColumn(line) {
			if len(header.unknown) > 1 {
				return r.unknownTable(header.unknown)
			}
			return r.fail(wrapped)
		}
		r.headers[line] = header
		r.table = header
		r.start = r.line
		r.first = ""
		r.paused = false
		return nil
	}

	// This looks like a piece of a header. The failure is returned only if the
	// input yields no group at all.
	if strings.Contains(line, "CONSUMER-ID") && capitals().MatchString(row) && r.table == nil && r.failure == nil {
		r.failure = r.fail(wrapped)
		unknown := slices.DeleteFunc(strings.Fields(row), func(name string) bool { return columns[name] != column{} })
		if len(unknown) > 2 || len(unknown) > 0 && !endsInPartOfColumn(row) && !strings.HasPrefix(row, unknown[0]) {
			r.failure = r.unknownTable(unknown)
		}
	}

	if done, err := r.remark(line); done || err != nil {
		r.table = nil
		return err
	}
	if r.table != nil {
		return r.interruption(row)
	}

	for _, guess := range headless() {
		if values, ok := guess.split(row); ok {
			r.table = guess
			r.start = r.line
			r.note("line %d: rows without a header were read as the offsets of kafka-consumer-groups", r.line)
			return r.add(r.start, ownerRows, guess.layout(), values)
		}
	}
	r.skipHeadless(row)
	return nil
}

func (p *parser) unknownTable(words []string) error {
	return p.fail("the table has unknown columns (%s); --import reads the tables of %s",
		clip(strings.Join(words, " ")), tableCommands)
}

// endsInPartOfColumn reports whether a header was cut within a column's name.
// It ignores the marker, such as ">", that a pager or editor puts at the cut.
func endsInPartOfColumn(header string) bool {
	last := strings.TrimRight(header[strings.LastIndexByte(header, ' ')+1:], ">$.…")
	_, whole := columns[last]
	for name := range columns {
		if !whole && last != "" && strings.HasPrefix(name, last) {
			return true
		}
	}
	return false
}

// kafkaFailure matches the error messages of Kafka's own tools.
var kafkaFailure = lazy.Regexp(`^(Consumer group |(Executing )?(consumer group|topic) command )`)

// commandFailure returns the error for an input that has only an error message.
// It quotes only those of Kafka's tools, as the file may be of another kind.
func (r *tableReader) commandFailure(message string) error {
	if kafkaFailure().MatchString(message) {
		return r.fail("the command failed: %s", clip(message))
	}
	return r.fail("found an error message, and no group or topic")
}

// remark parses a line that is a shell command, or that names a group or its
// state. It returns false for any other line.
func (r *tableReader) remark(line string) (bool, error) {
	if m := announcement().FindStringSubmatch(line); m != nil {
		r.current = m[1]
		if strings.HasSuffix(m[2], "rebalancing") {
			return true, r.add(r.line, stateRows, layout{}, cells{stateField: "PreparingRebalance"})
		}
		return true, r.add(r.line, stateRows, layout{}, cells{stateField: "Empty", sizeField: "0"})
	}
	if m := summary().FindStringSubmatch(line); m != nil {
		if m[1] == "GROUP" {
			r.current = m[2]
			return true, nil
		}
		var c cells
		c[map[string]field{"STATE": stateField, "BALANCER": strategyField, "MEMBERS": sizeField}[m[1]]] = m[2]
		return true, r.add(r.line, stateRows, layout{}, c)
	}
	if m := failure().FindStringSubmatch(line); m != nil && r.failure == nil {
		r.failure = r.commandFailure(m[1] + m[2])
		r.note("line %d: skipped an error message: %s", r.line, clip(m[1]+m[2]))
	}
	if !command().MatchString(line) {
		return false, nil
	}
	if m := commandGroup().FindStringSubmatch(line); m != nil {
		r.current = m[1] + m[2] + m[3]
	}
	return true, nil
}

// interruption handles a line inside a table that does not parse as a row. It
// skips log messages. A damaged row is an error, because skipping the row would
// drop members or partitions.
func (r *tableReader) interruption(line string) error {
	first, _, _ := strings.Cut(line, " ")
	switch {
	case line == "":
		r.paused = r.first != ""
	case omission().MatchString(line):
		r.note("line %d: rows seem to be left out, so members or partitions may be missing", r.line)
	case capitals().MatchString(line) && r.line == r.start+1:
		return r.fail(wrapped)
	case capitals().MatchString(line) && strings.Contains(line, " "):
		r.table = nil // the header of some other table
	case r.table.kind() == stateRows:
		r.skipHeadless(line)
	case surelyRow().MatchString(line),
		!r.paused && !message().MatchString(line) && (r.first == "" && r.line == r.start+1 && r.resembles(line) ||
			first == r.first || maybeRow().MatchString(line)):
		if u := r.table.unknown; r.first == "" && (len(u) > 1 || len(u) == 1 && !endsInPartOfColumn(u[0])) {
			return r.unknownTable(u)
		}
		if slices.Contains(headless(), r.table) {
			return r.fail("found %s", offsetRows.problem())
		}
		cause := "it may be cut off, wrapped or edited"
		if len(strings.Fields(line)) > len(r.table.columns) {
			cause += ", or have a name with spaces, which needs the columns aligned as the command prints them"
		}
		return r.fail("the row does not fit the header in line %d; %s: %s",
			r.start, cause, clip(strings.Join(strings.Fields(line), " ")))
	}
	return nil
}

// resembles reports whether a line has as many words as the table has columns.
func (r *tableReader) resembles(line string) bool {
	return len(strings.Fields(line)) == len(r.table.columns) && strings.ContainsAny(line, "0123456789")
}

// note records a remark about the whole input. Only the first five remarks are
// kept.
func (p *parser) note(format string, args ...any) {
	if len(p.notes) < 5 {
		p.notes = append(p.notes, fmt.Sprintf(format, args...))
	}
}
