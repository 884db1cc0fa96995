package kafkacli

import (
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/strategy"
)

// documentKey matches keys that identify the JSON output of assignctl or
// kafkactl. The submatch is set only for kafkactl.
var documentKey = lazy.Regexp(`"(?:subscribed|unconsumed|(assignedPartitions|totalLag))"\s*:`)

func hasDocuments(text string) bool { return documentKey().MatchString(text) }

var (
	objectStart = lazy.Regexp(`(?m)^[ \t\[,\x60]*(\{)\s*"`)
	jsonStart   = lazy.Regexp(`^[\s,\]}]+["{]|\[?\{|"`)
)

// documents reads the JSON objects in the input. Each object must begin a line
// or follow another object in an array.
func (p *parser) documents(text string) error {
	before := text[:documentKey().FindStringIndex(text)[0]+1]
	before = before[strings.LastIndexByte(before, '\n')+1:]
	prefix := prefixLike(before[:jsonStart().FindStringIndex(before)[0]])
	var stripped strings.Builder
	for line := range strings.Lines(text) {
		stripped.WriteString(cmp.Or(line[len(prefix.FindString(line)):], "\n"))
	}
	p.line = 1
	for text = stripped.String(); ; {
		at := objectStart().FindStringSubmatchIndex(text)
		if at == nil {
			return nil
		}
		p.line += strings.Count(text[:at[2]], "\n")
		var raw json.RawMessage
		err := json.NewDecoder(strings.NewReader(text[at[2]:])).Decode(&raw)
		if err != nil {
			return p.fail("the JSON that begins here is cut off or damaged: %v", jsonread.Unquoted(err))
		}
		if err := p.document(raw); err != nil {
			return err
		}
		p.line += strings.Count(string(raw), "\n")
		text = text[at[2]+len(raw):]
	}
}

// document converts a JSON object to the rows that the equivalent tables would
// have, and adds them to the parser.
func (p *parser) document(raw []byte) error {
	key := documentKey().FindSubmatch(raw)
	if key == nil { // unrelated JSON, such as a log line
		return nil
	}
	var d interface {
		rows(p *parser) [kinds][]cells
	} = &ownDocument{}
	if key[1] != nil {
		d = &kafkactlDocument{}
	}

	// Legacy errors do not locate an invalid json.Number.
	err := jsonv2.Unmarshal(raw, d, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	if invalid, ok := errors.AsType[*jsonv2.SemanticError](err); ok {
		err = fmt.Errorf("invalid value at %q", clip(string(invalid.JSONPointer)))
	}
	if err != nil {
		return p.fail("the JSON does not describe a group: %v", err)
	}

	tables := d.rows(p)
	if p.current == "" {
		return p.fail("the JSON names no group; its beginning may be cut off")
	}
	for k, rows := range tables {
		for _, c := range rows {
			if err := p.add(p.line, kind(k), layout{lags: true}, c); err != nil {
				return err
			}
		}
	}
	return nil
}

type jsonPartition struct {
	Partition, Lag, Committed, End json.Number
	Racks                          []string
}

func (j jsonPartition) row(topic string) cells {
	return cells{topicField: topic, partitionField: string(j.Partition), lagField: string(j.Lag),
		commitField: string(j.Committed), endField: string(j.End)}
}

func joinNumbers(list []int) string {
	text, _ := json.Marshal(append([]int{}, list...))
	return strings.Trim(string(text), "[]")
}

// ownDocument is the output of assignctl group describe.
type ownDocument struct {
	Group, Type, Strategy, State string
	Members                      []struct {
		ID, Instance, Host, Rack string
		Labels                   map[string]string
		Capacity                 *int32
		Uptime                   float64
		ClientID                 string `json:"client_id"`
		Epoch                    json.Number
		Topics                   []string
		Assignment               map[string][]int
	}
	Topics []struct {
		Topic      string
		Subscribed bool
		Partitions []jsonPartition
	}
}

func (d *ownDocument) rows(p *parser) (rows [kinds][]cells) {
	p.current, p.group(d.Group).own = d.Group, d
	state := cells{stateField: d.State, strategyField: d.Strategy, sizeField: strconv.Itoa(len(d.Members))}
	if d.Type == "consumer" {
		state[epochField] = "0" // an epoch marks the group as using KIP-848
	}
	rows[stateRows] = []cells{state}
	for _, m := range d.Members {
		var owned []string
		for topic, numbers := range m.Assignment {
			if len(numbers) > 0 {
				owned = append(owned, topic+":"+joinNumbers(numbers))
			}
		}
		rows[assignmentRows] = append(rows[assignmentRows], cells{
			memberField: m.ID, instanceField: m.Instance, hostField: m.Host, clientField: m.ClientID,
			epochField: string(m.Epoch), assignmentField: strings.Join(owned, ";"),
		})
	}
	for _, t := range d.Topics {
		for _, partition := range t.Partitions {
			if t.Subscribed || len(d.Members) == 0 {
				rows[lagRows] = append(rows[lagRows], partition.row(t.Topic))
			}
		}
	}
	return rows
}

// unknownTopics returns a note if a member subscribes to a topic that is
// missing from the document.
func (d *ownDocument) unknownTopics() []string {
	listed := map[string]bool{}
	for _, t := range d.Topics {
		listed[t.Topic] = true
	}
	for _, m := range d.Members {
		if i := slices.IndexFunc(m.Topics, func(topic string) bool { return !listed[topic] }); i >= 0 {
			return []string{fmt.Sprintf("member %s subscribes to %q, which is not among the topics", m.ID, m.Topics[i])}
		}
	}
	return nil
}

// complete adds to g the details that only this JSON format has: racks, labels,
// capacities, uptimes and subscriptions.
func (d *ownDocument) complete(g *strategy.Group) {
	for _, from := range d.Members {
		if i := slices.IndexFunc(g.Members, func(m strategy.Member) bool { return m.ID == from.ID }); i >= 0 {
			m := &g.Members[i]
			m.Rack, m.Labels = from.Rack, from.Labels
			m.Uptime = time.Duration(min(from.Uptime, maxUptime) * float64(time.Second))
			if from.Capacity != nil {
				m.Capacity, m.Draining = *from.Capacity, *from.Capacity == 0
			}
			m.Topics = append([]string{}, from.Topics...)
		}
	}
	for _, from := range d.Topics {
		i := slices.IndexFunc(g.Topics, func(t strategy.Topic) bool { return t.Name == from.Topic })
		if i >= 0 && int(g.Topics[i].Partitions) == len(from.Partitions) &&
			slices.ContainsFunc(from.Partitions, func(p jsonPartition) bool { return p.Racks != nil }) {
			for _, p := range from.Partitions {
				g.Topics[i].Racks = append(g.Topics[i].Racks, p.Racks)
			}
		}
	}
}

// kafkactlDocument is the output of kafkactl describe consumer-group -o json.
type kafkactlDocument struct {
	Group           struct{ Name string }
	Protocol, State string
	Topics          []struct {
		Name       string
		Partitions []jsonPartition
	}
	Members []struct {
		ClientHost, ClientID, GroupInstanceID string
		AssignedPartitions                    []struct {
			Name       string
			Partitions []int
		}
	}
}

func (d *kafkactlDocument) rows(p *parser) (rows [kinds][]cells) {
	p.current = d.Group.Name
	rows[stateRows] = []cells{{stateField: d.State, strategyField: d.Protocol}}
	for _, t := range d.Topics {
		for _, partition := range t.Partitions {
			rows[lagRows] = append(rows[lagRows], partition.row(t.Name))
		}
	}
	for _, m := range d.Members {
		for _, t := range m.AssignedPartitions {
			rows[clientRows] = append(rows[clientRows], cells{
				hostField: m.ClientHost, clientField: m.ClientID, instanceField: m.GroupInstanceID,
				topicField: t.Name, numbersField: joinNumbers(t.Partitions),
			})
		}
	}
	return rows
}
