package main

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

const exemptFile = ".ci/exempt.txt"

// exemptions has the lines of exemptFile, such as "width a/b.go". A value says
// whether the exemption was needed.
type exemptions map[string]bool

func readExemptions(tree fs.FS) (exemptions, error) {
	list, err := fs.ReadFile(tree, exemptFile)
	if err != nil {
		return nil, err
	}

	exempt := exemptions{}
	for line := range strings.Lines(string(list)) {
		if line := strings.TrimSpace(line); strings.HasSuffix(line, ".go") {
			exempt[line] = false
		}
	}
	return exempt, nil
}

// use reports whether a file is exempt from a check.
func (e exemptions) use(check, name string) bool {
	line := check + " " + name
	_, listed := e[line]
	if listed {
		e[line] = true
	}
	return listed
}

// unused reports the exemptions that no finding needed. They must go, or they
// would excuse new code.
func (e exemptions) unused() []string {
	var reports []string
	for line, used := range e {
		if !used {
			reports = append(reports, fmt.Sprintf("%s: delete %q, or correct its path", exemptFile, line))
		}
	}
	slices.Sort(reports)
	return reports
}
