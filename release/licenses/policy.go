package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/google/licensecheck"
)

// permissive lists the licences that only require distributors to keep notices.
var permissive = []string{"Apache-2.0", "BSD-2-Clause", "BSD-2-Clause-Views", "BSD-3-Clause", "ISC", "MIT"}

// mozilla lists the modules that may be under MPL-2.0. That licence also places
// obligations on assignkit's users, so docs/development/licenses.md justifies
// each module.
var mozilla = []string{
	"github.com/hashicorp/errwrap", "github.com/hashicorp/go-multierror", "github.com/hashicorp/go-plugin",
	"github.com/hashicorp/go-uuid", "github.com/hashicorp/yamux", "pgregory.net/rapid",
}

// prose lists files that are named like licences but match no known licence
// text. All belong to the SQLite driver, which only tests and an example use.
var prose = []string{
	"modernc.org/libc/LICENSE-3RD-PARTY.md",   // lists third-party code under MIT and BSD
	"modernc.org/memory/LICENSE-LOGO",         // a link to a picture
	"modernc.org/sqlite/LICENSE-3RD-PARTY.md", // the code that we link is MIT, BSD or public domain
	"modernc.org/sqlite/LICENSE-SQLITE",       // public domain
}

// minKnown is the percentage of a licence file that must match known licence
// text. Unrecognized text could add conditions.
const minKnown = 80

var (
	licenceName = regexp.MustCompile(`(?i)^(licen[cs]e|copying)`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents)`)
)

// A notice is a file that has to accompany a dependency's code.
type notice struct {
	file string
	text []byte
}

func (d *dependency) notices() (list []notice, err error) {
	for _, dir := range slices.Sorted(maps.Keys(d.dirs)) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.IsDir() || filepath.Ext(e.Name()) == ".go" || !licenceName.MatchString(e.Name()) && !noticeName.MatchString(e.Name()) {
				continue
			}
			n := notice{file: filepath.Join(dir, e.Name())}
			n.text, err = os.ReadFile(n.file)
			if err != nil {
				return nil, err
			}
			list = append(list, n)
		}
	}
	return list, nil
}

// licences returns the SPDX identifiers of a dependency's licences. It fails if
// a licence is missing, unknown or not allowed.
func (d *dependency) licences() (ids []string, err error) {
	notices, err := d.notices()
	if err != nil {
		return nil, err
	}
	for _, n := range notices {
		if name := filepath.Base(n.file); !licenceName.MatchString(name) || slices.Contains(prose, d.Path+"/"+name) {
			continue
		}
		found := licensecheck.Scan(n.text)
		if found.Percent < minKnown {
			return nil, fmt.Errorf("only %.0f%% of %s is a known licence", found.Percent, n.file)
		}
		for _, m := range found.Match {
			if !d.allows(m.ID) {
				return nil, fmt.Errorf("%s in %s is not allowed", m.ID, n.file)
			}
			ids = append(ids, m.ID)
		}
	}
	if len(ids) == 0 {
		return nil, errors.New("no licence file")
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

func (d *dependency) allows(id string) bool {
	return slices.Contains(permissive, id) || id == "MPL-2.0" && slices.Contains(mozilla, d.Path)
}
