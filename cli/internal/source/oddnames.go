package source

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
)

// oddName matches a name that looks like a list or a property.
var oddName = regexp.MustCompile(`[\s,;=]|^(label|signal)\.`)

// warnOddNames warns about names in flags that may be typing mistakes. That
// includes a number after a name, which may be a count or part of a label. Such
// names are valid, so they are not refused.
func (o *Options) warnOddNames() {
	warn := func(name, kind string) {
		o.Say(fmt.Sprintf("%s: warning: %q is taken as the name of one %s", o.IO.Name, name, kind))
	}
	topics := slices.Clone(o.Topics)
	for _, e := range o.Events {
		if create, ok := e.(simulation.Create); ok {
			topics = append(topics, create.Topics...)
		}
	}
	for _, t := range topics {
		if oddName.MatchString(t.Name) {
			warn(t.Name, "topic")
		}
	}
	for _, members := range o.describedMembers() {
		for i, m := range members {
			if oddName.MatchString(m.ID) || i > 0 && isDigits(m.ID) && !isDigits(members[i-1].ID) {
				warn(m.ID, "member")
			}
		}
	}
}

// warnOddItems warns about items of a valid list that may be typing mistakes: a
// label that ends in a quote, and a repeated option of --deploy.
func (o *Options) warnOddItems(flag, list string) {
	warn := func(text string) { o.Say(fmt.Sprintf("%s: warning: --%s: %s", o.IO.Name, flag, output.Clean(text))) }
	given := map[string]bool{}
	for list != "" {
		item, rest, _ := cutItem(list)
		list = rest
		if match := inchLabel.FindStringSubmatch(item.text); match != nil && !item.quoted {
			warn("the quote in " + match[1] + " is part of the value")
		}
		key, value, isOption := strings.Cut(item.text, "=")
		if flag != "deploy" || !isOption {
			continue
		}
		key = strings.ReplaceAll(key, "_", "-")
		if given[key] {
			warn(key + " is given twice; " + value + " replaces the earlier value")
		}
		given[key] = true
	}
}

func isDigits(name string) bool { return strings.Trim(name, "0123456789") == "" }
