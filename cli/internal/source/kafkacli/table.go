package kafkacli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// A field identifies a column's meaning, independently of each tool's header
// name.
type field uint8

const (
	ignored field = iota
	groupField
	topicField
	partitionField
	lagField
	commitField
	endField // the log end offset
	memberField
	ownerField // client id and host in one column, as printed up to Kafka 0.10.1
	instanceField
	hostField
	clientField
	countField // the number of a member's partitions
	epochField
	assignmentField
	targetField  // the assignment that a KIP-848 member is moving to
	numbersField // a member's partitions of one topic
	strategyField
	stateField
	sizeField // the number of members in the group
	fields
)

// cells holds the values of one row by field. A missing value is "".
type cells [fields]string

// A column describes the valid values under a header.
type column struct {
	field   field
	pattern string // regular expression for the values; "" accepts any name
	blank   string // a regexp quantifier: "?" if a cell may be blank, "??" if it is usually blank
}

const (
	ellipsis   = `\.{3,}|…`
	number     = `-?\d+|-|unknown|` + ellipsis
	assignment = `-|\S*[(:]\d(?:[,;] |\S)*`
	address    = `-|\S*/\S+|\d[\d.:a-fx*]+`
)

// commentColumn is an unknown word at the end of a header, which may be a
// comment. The last cell of a row may then reach below it.
var commentColumn = column{blank: "?"}

// columns has the headers of kafka-consumer-groups, rpk and kafkactl.
var columns = map[string]column{
	"GROUP":               {field: groupField},
	"TOPIC":               {field: topicField},
	"PARTITION":           {partitionField, `\d+|-`, ""},
	"LEADER-EPOCH":        {ignored, number, ""},
	"CURRENT-OFFSET":      {commitField, number, ""},
	"LOG-START-OFFSET":    {ignored, number, ""},
	"LOG-END-OFFSET":      {endField, number, ""},
	"LAG":                 {lagField, number, ""},
	"OWNER":               {field: ownerField},
	"CONSUMER-ID":         {field: memberField},
	"MEMBER-ID":           {memberField, "", "?"},
	"GROUP-INSTANCE-ID":   {instanceField, "", "??"},
	"GROUP_INSTANCE_ID":   {instanceField, "", "??"},
	"INSTANCE-ID":         {instanceField, "", "??"},
	"HOST":                {hostField, "", "?"},
	"CLIENT_HOST":         {hostField, address, ""},
	"CLIENT-ID":           {clientField, "", "?"},
	"CLIENT_ID":           {clientField, "", "?"},
	"#PARTITIONS":         {countField, `\d+|-`, ""},
	"ASSIGNMENT":          {assignmentField, assignment, ""},
	"CURRENT-EPOCH":       {epochField, number, ""},
	"CURRENT-ASSIGNMENT":  {assignmentField, assignment, ""},
	"TARGET-EPOCH":        {ignored, number, ""},
	"TARGET-ASSIGNMENT":   {targetField, assignment, "?"},
	"ASSIGNED_PARTITIONS": {numbersField, `\d+(?:, ?\d+)*`, "?"},
	"COORDINATOR":         {ignored, `\S+ +\(-?\d+\)`, ""},
	"ASSIGNMENT-STRATEGY": {strategyField, "", "?"},
	"STATE":               {stateField, `[A-Z]\w+`, ""},
	"GROUP-EPOCH":         {epochField, number, ""},
	"#MEMBERS":            {sizeField, `\d+`, ""},
	"ERROR":               {ignored, `\S+ \S.*`, "?"},
	"...":                 {ignored, ellipsis, "?"},
	"…":                   {ignored, ellipsis, "?"},
}

// A table holds a parsed header line, and the patterns for splitting the rows
// below it.
type table struct {
	has     [fields]bool
	columns []column
	starts  []int            // the position of each column, in characters
	values  []*regexp.Regexp // match the valid values of each column
	words   *regexp.Regexp   // matches a row with any number of spaces between values
	prefix  *regexp.Regexp   // matches the text before the header, which also precedes each row
	unknown []string         // words of the header that name no known column
	borders bool             // pipes separate the columns
}

var (
	firstColumn = lazy.Regexp(`\b(?:GROUP|TOPIC|CONSUMER-ID|COORDINATOR|CLIENT_HOST)[\s|│*]`)
	word        = lazy.Regexp(`\S+`)
	borders     = strings.NewReplacer("|", " ", "│", " ")
	comment     = lazy.Regexp(` (?:<[-=<]|←|# |// ).*`)
	// Kafka 0.10.2 to 1.0 print no space between a long member id and the host.
	gluedHost = lazy.Regexp(`(-[0-9a-f]{12})/`)
)

// parseHeader returns the table that line begins, or nil if line is not a
// header.
func parseHeader(line string) *table {
	first := firstColumn().FindStringIndex(line)
	if first == nil {
		return nil
	}
	prefix, line := line[:first[0]], line[first[0]:]
	header := &table{borders: strings.ContainsAny(line, "|│")}
	if header.borders {
		prefix = strings.TrimRight(prefix, "|│* ")
	}

	// "(ID)" belongs to the COORDINATOR column, and asterisks are Markdown.
	// Spaces in their place keep the columns' positions.
	line = strings.NewReplacer("(ID)", "    ", "*", " ", `\#`, "#").Replace(borders.Replace(line))
	for _, span := range word().FindAllStringIndex(line, maxColumns) {
		spec, known := columns[line[span[0]:span[1]]]
		if !known {
			header.unknown = append(header.unknown, line[span[0]:span[1]])
		}
		header.has[spec.field] = true
		header.columns = append(header.columns, spec)
		header.starts = append(header.starts, len([]rune(line[:span[0]])))
	}
	if header.kind() == noKind {
		return nil
	}

	for i := len(header.columns) - 1; header.columns[i] == (column{}); i-- {
		header.columns[i] = commentColumn
	}

	// Build the patterns for both ways to split a row. A name may contain
	// spaces only if the row is split at the columns' positions.
	var row strings.Builder
	for i, spec := range header.columns {
		if spec.field == hostField && header.has[countField] && !header.has[assignmentField] {
			spec = column{hostField, address, ""} // require an address, so that "exit code 1" does not parse as a row
		}
		header.columns[i] = spec
		header.values = append(header.values, regexp.MustCompile(`^(?:`+cmp.Or(spec.pattern, `\S+(?: \S+)*`)+`)$`))
		row.WriteString(`(?: +(` + cmp.Or(spec.pattern, `\S+`) + `))` + spec.blank)
	}
	header.words = regexp.MustCompile("^" + row.String() + "$")
	header.prefix = prefixLike(prefix)
	return header
}

func (t *table) kind() kind {
	switch has := t.has; {
	case has[topicField] && has[partitionField] && (has[memberField] || has[ownerField]):
		return ownerRows
	case has[topicField] && has[partitionField]:
		return lagRows
	case has[memberField] && has[assignmentField]:
		return assignmentRows
	case has[memberField] && has[countField]:
		return countRows
	case has[hostField] && has[topicField] && has[numbersField]:
		return clientRows
	case has[stateField] && has[sizeField]:
		return stateRows
	}
	return noKind
}

func (t *table) layout() layout {
	last := len(t.columns) - 1
	for t.columns[last].field == ignored {
		last--
	}
	return layout{
		lags:       t.has[lagField],
		instances:  t.has[instanceField],
		clientLast: t.columns[last].field == clientField,
	}
}

var prefixPart = lazy.Regexp(`([\pL\d]+)|(\s+)|.`)

// prefixLike returns a pattern for line prefixes that have the same punctuation
// as sample. Timestamps, line numbers and container names may differ.
func prefixLike(sample string) *regexp.Regexp {
	pattern := `^\s*`
	for _, m := range prefixPart().FindAllStringSubmatch(strings.TrimSpace(clip(sample)), -1) {
		switch {
		case m[1] != "":
			pattern += `[\pL\d]+`
		case m[2] != "":
			pattern += `\s+`
		default:
			pattern += regexp.QuoteMeta(strings.ToValidUTF8(m[0], "?"))
		}
	}
	return regexp.MustCompile(pattern)
}

// strip removes the prefix, the borders and a comment from a line.
func (t *table) strip(line string) string {
	line = line[len(t.prefix.FindString(line)):]
	if t.borders {
		line = borders.Replace(line)
	}
	return strings.TrimSpace(comment().ReplaceAllString(strings.TrimSpace(line), ""))
}

// split returns the cells of line, or false if line is not a row. It first
// splits at the header's column positions, because splitting at spaces is
// ambiguous for blank cells and for names that contain spaces.
func (t *table) split(line string) (c cells, ok bool) {
	values := t.aligned([]rune(line))
	if values == nil {
		values = t.words.FindStringSubmatch(" " + gluedHost().ReplaceAllString(line, "$1 /"))
		if values == nil {
			return c, false
		}
		values = values[1:]
	}
	cut := false
	for i, v := range values {
		f := t.columns[i].field
		cut = cut || f == hostField && v == ""
		if v != "-" {
			c[f] = v
		}
	}

	// A slash does not make librdkafka's member id an address.
	if strings.Contains(c[hostField], "/") && base64UUID().MatchString(c[hostField]) {
		return c, false
	}

	// If the host is missing, the line may have been truncated inside the
	// member id.
	return c, !cut || c[memberField] == ""
}

// aligned splits a row at the header's column positions. It returns nil if the
// row does not line up with the header.
func (t *table) aligned(row []rune) []string {
	values := make([]string, len(t.columns))
	for i, start := range slices.Backward(t.starts) {
		if start < len(row) {
			inWord := start > 0 && row[start-1] != ' '
			if inWord && t.columns[i] == commentColumn {
				continue
			}
			if inWord {
				return nil
			}
			values[i], row = strings.TrimRight(string(row[start:]), " "), row[:start]
		}
		if (values[i] != "" || t.columns[i].blank == "") && !t.values[i].MatchString(values[i]) {
			return nil
		}
	}
	return values
}
