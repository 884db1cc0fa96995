package kafkacli

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/memberid"
)

// headless returns the layouts of offset tables that are read without a
// header, for example after grep has removed it.
var headless = sync.OnceValue(func() []*table {
	const header = "TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID CLIENT_HOST CLIENT-ID"
	return []*table{parseHeader("GROUP " + header), parseHeader(header)}
})

// A rowShape recognises the rows of a table that cannot be read without its
// header, because its columns vary with the tool's version and flags.
type rowShape struct {
	table   string
	heading string // words by which the user can find the header
	pattern func() *regexp.Regexp
}

const peerAddress = `[\w.-]*/(?:\d+(?:\.\d+){3}|\[?[\da-f]*:[\da-f:]+\]?)`

var offsetRows = rowShape{
	"a table of offsets", "TOPIC and PARTITION",
	lazy.Regexp(`[A-Za-z][\w.-]* +\d+(?: +(?:-?\d+|-)){3,}(?: |$)`),
}

// rowShapes is in the order of trial: a row may also match later shapes.
var rowShapes = []rowShape{
	{
		"the Confluent CLI's table of lags", "Cluster and Consumer Group",
		lazy.Regexp(`\|[^|]+(?:\| *-?\d+ *){3}(?:\|[^|]*){4}\| *\d+`),
	},
	{
		"Kafka's table of members", "CONSUMER-ID and #PARTITIONS",
		lazy.Regexp(`(?:` + memberid.UUID + `|-\d+|[\w+/=-]{22})(?: +\S+)? +` + peerAddress +
			` +[^\s#].* \d+(?:$| +-(?: |$)| .*[(:]\d)`),
	},
	offsetRows,
	{
		"kafkactl's table of members", "CLIENT_HOST and ASSIGNED_PARTITIONS",
		lazy.Regexp(`(?:^|[ >])` + peerAddress + ` +[^\s#]\S*(?: +\S+){1,2} +\d+(?:, ?\d+)*$`),
	},
	{
		"Kafka's table of the group's state", "COORDINATOR and STATE",
		lazy.Regexp(`\S:\d+ +\(-?\d+\) +(?:\S+ +)?[A-Z]\w+(?: +(?:\d+|-))* +\d+$`),
	},
}

// problem says that the rows lack their header, and how to mend that.
func (s rowShape) problem() string {
	return fmt.Sprintf("rows of %s without their heading; include the line above them that has %s, "+
		"as the command prints it", s.table, s.heading)
}

// findRows returns the shape and the number of the first line that looks like a
// row of a table. The number is 0 if there is none.
func findRows(text string) (rowShape, int) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		if len(line) > MaxLine {
			continue
		}
		line = strings.TrimSpace(spaces.Replace(line))
		for _, shape := range rowShapes {
			if shape.pattern().MatchString(line) {
				return shape, number
			}
		}
	}
	return rowShape{}, 0
}

// nothingFound returns the error for an input that describes no group.
func (p *parser) nothingFound(text string) error {
	// A failure seen while parsing says more than the other messages.
	if p.failure != nil {
		return p.failure
	}
	if escapedHeader().MatchString(text) {
		return p.fail(`the table is inside a string, with line ends written as \n; ` +
			"extract it first, for example with jq -r")
	}
	if shape, line := findRows(text); line > 0 {
		return &Error{File: p.file, Line: line, Problem: "found " + shape.problem()}
	}
	return p.fail("found no group or topic; --import reads traces and the output of %s", formatNames())
}

// skipHeadless notes a line that no table has read, if it looks like a row. It
// notes only the first such line.
func (r *tableReader) skipHeadless(line string) {
	if r.skipped {
		return
	}
	if shape, found := findRows(line); found > 0 {
		r.skipped = true
		r.note("line %d: skipped %s", r.line, shape.problem())
	}
}
