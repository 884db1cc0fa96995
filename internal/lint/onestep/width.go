package main

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

const maxColumns = 120

var (
	// A struct tag cannot be wrapped.
	structTag = regexp.MustCompile(" `[a-z]+:\".*`$")
	// A test's other lines are tables in raw strings.
	testCode = regexp.MustCompile(`^(\t|//|func |var |const )`)
)

// checkWidth finds the lines that are too wide. A tab is four columns.
func checkWidth(source string, inTest bool) []finding {
	var findings []finding
	for i, line := range strings.Split(source, "\n") {
		columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
		if columns <= maxColumns || structTag.MatchString(line) || inTest && !testCode.MatchString(line) {
			continue
		}
		advice := fmt.Sprintf("wrap this line of %d columns at %d", columns, maxColumns)
		findings = append(findings, finding{"width", i + 1, advice})
	}
	return findings
}
