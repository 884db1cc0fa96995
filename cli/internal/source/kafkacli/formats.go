package kafkacli

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// A format is one kind of tool output that [Read] understands. One input may
// mix several formats, such as a group's offsets and a description of its
// topics.
type format struct {
	name   string // the commands that print it
	detect func(text string) bool
	parse  func(p *parser, text string) error
}

const tableCommands = "kafka-consumer-groups --describe, rpk group describe, kafkactl describe consumer-group"

var formats = []format{
	{tableCommands, hasTables, (*parser).tables},
	{"confluent kafka consumer group lag list", hasConfluentTable, (*parser).confluentTables},
	{"kafka-topics --describe", hasTopics, (*parser).topicLines},
	{"assignctl group describe -o json", hasDocuments, (*parser).documents},
}

// Is reports whether text has output in one of the formats that [Read] reads.
// It looks only for typical words, so Read may still refuse the text.
func Is(text string) bool {
	if slices.ContainsFunc(formats, func(f format) bool { return f.detect(text) }) {
		return true
	}
	_, line := findRows(text)
	return line > 0
}

func formatNames() string {
	names := make([]string, len(formats))
	for i, f := range formats {
		names[i] = f.name
	}
	return strings.Join(names, ", ")
}

var topicLine = lazy.Regexp(`Topic:\s*([\w.-]+)\s+(?:TopicId:\s*\S+\s+)?Partition(Count)?:[ \t]*(\d+)`)

func hasTopics(text string) bool { return topicLine().MatchString(text) }

// topicLines reads partition counts from the output of kafka-topics --describe.
func (p *parser) topicLines(text string) error {
	for line := range strings.Lines(text) {
		p.line++
		for _, m := range topicLine().FindAllStringSubmatch(line, -1) {
			n, err := p.partition(m[3])
			if err != nil {
				return err
			}
			if m[2] == "" {
				n++
			}
			p.topics[m[1]] = max(p.topics[m[1]], n)
		}
	}
	return nil
}
