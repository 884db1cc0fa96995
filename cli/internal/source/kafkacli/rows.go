package kafkacli

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/strategy"
)

// A kind says what each row of a table stands for. If several tables list
// members, the table whose kind has the highest value takes precedence.
type kind uint8

const (
	noKind         kind = iota
	stateRows           // each row is a group
	lagRows             // each row is a partition
	ownerRows           // each row is a partition with its owner, or an idle member
	clientRows          // each row is one topic of a member, and has no member ID
	countRows           // each row is a member, without its partitions
	assignmentRows      // each row is a member with its partitions
	kinds
)

// A history holds everything parsed from the input about one group.
type history struct {
	sections []*section
	own      *ownDocument // assignctl's latest JSON description of the group, or nil
}

// A section is the rows of one group in one table.
type section struct {
	line   int // the line number of the header
	kind   kind
	layout layout
	rows   []row
	ids    map[string]string // the host and client id of each member so far
}

// A layout says what a table's columns can show.
type layout struct {
	lags       bool
	instances  bool
	clientLast bool // the client id ends the line, so it may be cut unnoticed
}

func (l layout) union(other layout) layout {
	return layout{
		lags:       l.lags || other.lags,
		instances:  l.instances || other.instances,
		clientLast: l.clientLast || other.clientLast,
	}
}

type row struct {
	cells
	partitions []strategy.TopicPartition
	target     []strategy.TopicPartition
	epoch      int32
}

func (p *parser) group(name string) *history {
	if p.groups[name] == nil {
		p.groups[name], p.order = &history{}, append(p.order, name)
	}
	return p.groups[name]
}

// add validates and records a row. The parameter start is the line number of
// the table's header.
func (p *parser) add(start int, k kind, l layout, c cells) error {
	h := p.group(cmp.Or(c[groupField], p.current))
	if n := len(h.sections); n == 0 || h.sections[n-1].line != start || h.sections[n-1].kind != k {
		h.sections = append(h.sections, &section{line: start, kind: k, layout: l, ids: map[string]string{}})
	}
	s := h.sections[len(h.sections)-1]
	r, err := p.parseRow(c)
	if err == nil && k != stateRows {
		err = p.identify(s, &r)
	}
	s.rows = append(s.rows, r)
	return err
}

// markup matches markup that pasting has appended to the last cell, such as
// </pre> or {code}.
var markup = lazy.Regexp(`[<{\["'].*`)

func (p *parser) parseRow(c cells) (r row, err error) {
	r = row{cells: c, epoch: strategy.NoGeneration}
	if n, err := strconv.ParseUint(c[epochField], 10, 30); err == nil {
		r.epoch = int32(n)
	}
	if c[topicField] != "" {
		r.partitions, err = p.partitions(c[topicField], c[partitionField]+c[numbersField])
		return r, err
	}
	r.partitions, err = p.assignment(c[assignmentField])
	if err != nil {
		return r, err
	}
	r.target, err = p.assignment(markup().ReplaceAllString(c[targetField], ""))
	if err != nil {
		return r, err
	}
	if n := c[countField]; c[assignmentField] != "" && n != "" && n != strconv.Itoa(len(r.partitions)) {
		err = p.fail("member %s: #PARTITIONS is %s, and %d are listed; the row may be cut off or wrapped",
			clip(c[memberField]), clip(n), len(r.partitions))
	}
	return r, err
}

// identify sets the member id of a row, making it unique within the section.
func (p *parser) identify(part *section, line *row) error {
	id := &line.cells[memberField]
	host := &line.cells[hostField]

	// Up to Kafka 0.10.1, one column holds the client id and the host.
	if owner := line.cells[ownerField]; owner != "" && owner != "none" {
		*id = owner
		if client, address, ok := strings.Cut(owner, "_/"); ok {
			line.cells[clientField] = client
			*host = "/" + address
		}
	}

	// These rows have no member id, so one is made up. Members that would share
	// it get a suffix below.
	if part.kind == clientRows {
		*id = cmp.Or(line.cells[instanceField], line.cells[clientField]+"@"+strings.TrimPrefix(*host, "/"))
		// kafkactl prints each member's topics together and in order.
		if n := len(part.rows) - 1; n >= 0 && strings.HasPrefix(part.rows[n].cells[memberField]+"#", *id+"#") &&
			part.rows[n].cells[topicField] < line.cells[topicField] {
			*id = part.rows[n].cells[memberField]
			return nil
		}
	}

	// An id may repeat in a table with a row per partition. Its origin tells
	// whether the rows are about the same member.
	origin := strings.TrimPrefix(*host, "/") + "/" + line.cells[clientField]
	if endsInUUID().MatchString(*id) || base64UUID().MatchString(*id) {
		origin = strings.TrimPrefix(*host, "/") // ignore the client id, as pasting may have appended text to it
	}
	known, twice := part.ids[*id]
	switch {
	case *id == "" && part.kind >= countRows, omission().MatchString(*id):
		return p.fail("the row does not show the member's id")
	case *id == "" || !twice:
	case part.kind == clientRows:
		*id += "#" + strconv.Itoa(len(part.ids)+1)
	case known != origin: // different members share this id, so the ids were shortened or masked
		*id += "@" + origin
		if _, noted := part.ids[*id]; !noted {
			p.note("line %d: one member id has several hosts or client ids, so each is taken as a member: %s",
				p.line, clip(*id))
		}
	case part.kind != ownerRows:
		return p.fail("member %s is listed twice", clip(*id))
	}
	part.ids[*id] = origin
	return nil
}

var topicPartitions = lazy.Regexp(`^[,; ]*([^\s(),;:]*)(?:\(([^()]+)\)|:([^;]+))`)

// assignment parses a member's partitions. Kafka 4 prints "orders:0,1;audit:3",
// and earlier versions print "orders(0,1), audit(3)". Kafka 3.8 omits the topic
// names.
func (p *parser) assignment(cell string) (all []strategy.TopicPartition, err error) {
	for cell != "" {
		m := topicPartitions().FindStringSubmatch(cell)
		if m == nil {
			return nil, p.fail("%q is not an assignment such as orders:0,1 or orders(0,1); "+
				"the row may be cut off or wrapped", clip(cell))
		}
		list, err := p.partitions(m[1], m[2]+m[3])
		if err != nil {
			return nil, err
		}
		all, cell = append(all, list...), cell[len(m[0]):]
	}
	return all, nil
}

// partitions reads partition numbers that are separated by commas.
func (p *parser) partitions(topic, numbers string) (list []strategy.TopicPartition, err error) {
	if numbers == "" {
		return nil, nil
	}
	for number := range strings.SplitSeq(numbers, ",") {
		n, err := p.partition(strings.TrimSpace(number))
		if err != nil {
			return nil, err
		}
		list = append(list, strategy.TopicPartition{Topic: topic, Partition: n})
	}
	return list, nil
}

func (p *parser) partition(text string) (int32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n >= maxPartition {
		return 0, p.fail("%q is not a partition number below %d", clip(text), maxPartition)
	}
	return int32(n), nil
}
