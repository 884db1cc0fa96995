package source

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/format/topicname"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// quotedItem matches a list's first item if it is in double quotes, and the
	// comma after it.
	quotedItem = regexp.MustCompile(`^\s*"((?:[^"]|"")*)"\s*(,|$)`)
	// strayQuote matches a quote at the edge of an item or of its value.
	strayQuote = regexp.MustCompile(`^([^=]*=\s*)?["'“‘„]|["”]$`)
)

// List splits a comma-separated flag value, and trims spaces around the items.
// As in CSV, an item in double quotes may contain commas and doubled quotes.
func List(text string) ([]string, error) {
	items, err := splitList(text)
	if err != nil {
		return nil, err
	}
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = item.text
	}
	return texts, nil
}

// A listItem is an item of a [List], without its quotes.
type listItem struct {
	text   string
	quoted bool
}

func splitList(text string) ([]listItem, error) {
	var items []listItem
	rest := text
	for {
		item, after, more := cutItem(rest)
		switch {
		case item.text == "":
			return nil, fmt.Errorf("%q has an empty item", text)
		case !item.quoted && strayQuote.MatchString(item.text):
			return nil, fmt.Errorf(`%q has a stray quote; put double quotes around a whole item, as in a,"label.p=0,1"`,
				item.text)
		case !item.quoted && strings.ContainsAny(item.text, "，、＝"):
			return nil, fmt.Errorf(`%q has a full-width separator; write "," and "=", or put the item in double quotes`,
				item.text)
		}
		items = append(items, item)
		if !more {
			return items, nil
		}
		rest = after
	}
}

// cutItem cuts a list after its first item.
func cutItem(list string) (item listItem, rest string, more bool) {
	if match := quotedItem.FindStringSubmatch(list); match != nil {
		item = listItem{text: strings.ReplaceAll(match[1], `""`, `"`), quoted: true}
		return item, list[len(match[0]):], match[2] != ""
	}
	text, rest, more := strings.Cut(list, ",")
	return listItem{text: strings.TrimSpace(text)}, rest, more
}

// ListFlag returns the function of a flag that takes a [List] and may be
// repeated. It adds the items that list does not have yet.
func ListFlag(list *[]string) func(string) error {
	return func(text string) error {
		items, err := List(text)
		for _, item := range items {
			if !slices.Contains(*list, item) {
				*list = append(*list, item)
			}
		}
		return err
	}
}

// Topics parses topics with their numbers of partitions: orders=12,payments=6.
func Topics(text string) ([]strategy.Topic, error) {
	items, err := splitList(text)
	if err != nil {
		return nil, err
	}

	out := make([]strategy.Topic, len(items))
	for i, item := range items {
		name, number, ok := strings.Cut(item.text, "=")
		name, number = strings.TrimSpace(name), strings.TrimSpace(number)
		if !ok || name == "" {
			return nil, fmt.Errorf("%q is not TOPIC=PARTITIONS, such as orders=12", item.text)
		}
		if err := topicname.Check(name); err != nil {
			return nil, fmt.Errorf("%w, as in t1=8,t2=8", err)
		}
		if !item.quoted && strings.Contains(name, "..") { // Kafka allows t1..t8, but it reads as a series
			return nil, fmt.Errorf("%q is not one topic; list each, as in t1=8,t2=8, or put the item in double quotes",
				name)
		}

		count, err := strconv.ParseInt(number, 10, 64) // clamps a value that is out of range
		switch {
		case err != nil && !isRange(err):
			return nil, fmt.Errorf("%s=%s: the partition count must be a number", name, number)
		case count == 0 && strings.HasPrefix(number, "+"):
			// The flag --grow uses this parser too, and +N is an increase
			// there.
			return nil, fmt.Errorf("%s=%s: add at least 1 partition", name, number)
		case count < 1:
			return nil, fmt.Errorf("%s=%s: a topic needs at least 1 partition", name, number)
		case count > strategy.MaxPartitions:
			return nil, fmt.Errorf("%s=%s: the maximum is %d partitions", name, number, strategy.MaxPartitions)
		}

		if slices.ContainsFunc(out[:i], func(other strategy.Topic) bool { return other.Name == name }) {
			return nil, fmt.Errorf("topic %s is listed twice", name)
		}
		out[i] = strategy.Topic{Name: name, Partitions: int32(count)}
	}
	return out, nil
}

func isRange(err error) bool { return errors.Is(err, strconv.ErrRange) }
