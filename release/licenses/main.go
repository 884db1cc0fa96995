// Command licenses checks the licences of the repository's Go dependencies. It
// fails if a licence is unknown or not allowed, or if the table in
// docs/development/licenses.md is out of date.
//
//	go -C release/licenses run .               check
//	go -C release/licenses run . -update       rewrite the table
//	go -C release/licenses run . -texts FILE   write the notices that ship with assignctl instead
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// heading is the header of the generated table at the end of
// docs/development/licenses.md.
const heading = "| module | licences | used by |\n|---|---|---|\n"

func main() {
	update := flag.Bool("update", false, "rewrite the table in docs/development/licenses.md")
	texts := flag.String("texts", "", "write the licence texts of what assignctl links to this `file`")
	flag.Parse()
	if err := run("../..", *update, *texts); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(root string, update bool, texts string) error {
	deps := dependencies{}
	if err := deps.addLinked(root); err != nil {
		return err
	}
	if texts != "" {
		return writeTexts(texts, deps)
	}
	if err := deps.addRequired(root); err != nil {
		return err
	}
	rows, err := table(deps)
	if err != nil {
		return err
	}
	page := filepath.Join(root, "docs", "development", "licenses.md")
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	intro, listed, _ := strings.Cut(string(text), heading)
	switch {
	case update:
		return os.WriteFile(page, []byte(intro+heading+rows), 0o644)
	case listed != rows:
		return errors.New("docs/development/licenses.md is out of date: run go -C release/licenses run . -update")
	}
	return nil
}

// table returns the rows of the licence table. It omits versions, so that
// upgrading a dependency changes the table only if a licence changes.
func table(deps dependencies) (string, error) {
	var rows strings.Builder
	var errs []error
	for _, path := range slices.Sorted(maps.Keys(deps)) {
		ids, err := deps[path].licences()
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w; drop the dependency, or review it and change release/licenses/policy.go", path, err))
		}
		fmt.Fprintf(&rows, "| %s | %s | %s |\n", path, strings.Join(ids, ", "), deps[path].user)
	}
	return rows.String(), errors.Join(errs...)
}

// preface tells users where to get the source code. MPL-2.0 requires this
// notice from anyone who distributes an executable.
const preface = `assignctl contains the Go standard library and, depending on the platform, the
modules below, all unmodified. The source of each module is available under its
licence with "go mod download MODULE@VERSION".
`

func writeTexts(to string, deps dependencies) error {
	own, err := goLicence()
	if err != nil {
		return err
	}
	out := fmt.Appendf(nil, "%s\n======== Go: LICENSE\n\n%s", preface, own)
	for _, path := range slices.Sorted(maps.Keys(deps)) {
		d := deps[path]
		notices, err := d.notices()
		if err != nil {
			return err
		}
		for _, n := range notices {
			out = fmt.Appendf(out, "\n======== %s@%s: %s\n\n%s", path, d.Version, filepath.ToSlash(strings.TrimPrefix(n.file, d.Dir))[1:], n.text)
		}
	}
	return os.WriteFile(to, out, 0o644)
}

func goLicence() ([]byte, error) {
	env, err := goJSON[struct{ GOROOT string }](".", nil, "env", "-json", "GOROOT")
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(env[0].GOROOT, "LICENSE"))
	if err != nil {
		return nil, fmt.Errorf("%w; build releases with an official Go toolchain", err)
	}
	return text, nil
}
