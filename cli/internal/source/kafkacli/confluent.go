package kafkacli

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// confluentStart matches the header of the Confluent CLI's table of lags.
var confluentStart = lazy.Regexp(`Cluster\s*\|\s*Consumer\s*Group\s*\|\s*Lag\b`)

func hasConfluentTable(text string) bool { return confluentStart().MatchString(text) }

// confluentColumns has the table's headers, without their spaces.
var confluentColumns = map[string]field{
	"ConsumerGroup": groupField, "Lag": lagField, "Consumer": memberField, "Instance": instanceField,
	"Client": clientField, "Topic": topicField, "Partition": partitionField,
}

// A confluentTable is split at its pipes. A [table] goes by spaces and
// alignment, which blank cells and centred headers defeat.
type confluentTable struct {
	start   int     // the line number of the header
	columns []field // includes any cells of a line prefix
	cluster string  // of the latest row
}

// confluentTables reads the output of confluent kafka consumer group lag list.
func (p *parser) confluentTables(text string) error {
	var t *confluentTable
	for line := range strings.Lines(text) {
		p.line++
		values := strings.Split(spaces.Replace(line), "|")
		var err error
		switch {
		case hasConfluentTable(line):
			t, err = p.confluentHeader(values)
		case command().MatchString(line), parseHeader(line) != nil:
			t = nil
		case t != nil && t.isRow(values):
			err = p.confluentRow(t, values)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) confluentHeader(titles []string) (*confluentTable, error) {
	t := &confluentTable{start: p.line}
	for _, title := range titles {
		t.columns = append(t.columns, confluentColumns[strings.ReplaceAll(title, " ", "")])
	}
	for _, title := range slices.Sorted(maps.Keys(confluentColumns)) {
		if slices.Index(t.columns, confluentColumns[title]) < 1 { // the cluster comes first
			return nil, p.fail("the header lacks the column %s; it may be cut off, wrapped or edited", title)
		}
	}
	return t, nil
}

// isRow reports whether a line is a row, or the beginning of one.
func (t *confluentTable) isRow(values []string) bool {
	group := slices.Index(t.columns, groupField)
	if len(values) > group+1 {
		return strings.Trim(values[group], " -:") != ""
	}
	return t.cluster != "" && len(values) >= group && lastWord(values[group-1]) == t.cluster
}

func lastWord(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, ' ')+1:]
}

func (p *parser) confluentRow(t *confluentTable, values []string) error {
	var c cells
	for i, value := range values[:min(len(values), len(t.columns))] {
		c[t.columns[i]] = strings.TrimSpace(value)
	}
	if len(values) != len(t.columns) || c[topicField] == "" {
		return p.fail("the row does not fit the header in line %d; it may be cut off, wrapped or edited", t.start)
	}
	t.cluster = lastWord(values[slices.Index(t.columns, groupField)-1])
	c[partitionField] = markup().ReplaceAllString(c[partitionField], "")
	_, err := p.partition(c[partitionField])
	if err != nil {
		return err
	}
	_, err = strconv.ParseInt(c[lagField], 10, 64)
	if err != nil {
		return p.fail("the lag %q is not a whole number", clip(c[lagField]))
	}
	return p.add(t.start, ownerRows, layout{lags: true, instances: true}, c)
}
