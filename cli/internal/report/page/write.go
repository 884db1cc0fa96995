package page

import (
	"bufio"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"sync"

	"github.com/assignkit/assignkit/cli/internal/output"
)

var (
	//go:embed page.tmpl
	source string
	//go:embed style.css
	style string
	//go:embed script.js
	script string

	layout = sync.OnceValue(func() *template.Template { return template.Must(template.New("page").Parse(source)) })

	// policy is a Content Security Policy that allows only the embedded files.
	policy = "default-src 'none'; style-src " + fingerprint(style) + "; script-src " + fingerprint(script) + "; base-uri 'none'; form-action 'none'"
)

// fingerprint returns the Content Security Policy hash of a style or script.
func fingerprint(part string) string {
	sum := sha256.Sum256([]byte(part))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// Write renders the page deterministically. It condenses or omits data beyond
// the limits in the help of simulate, and says so on the page. It fails
// if w fails or d is inconsistent.
func Write(w io.Writer, d *Data) error {
	p, data, err := build(d)
	if err != nil {
		return err
	}
	text, err := json.Marshal(data) // escapes <, > and &, so no name can close the script element
	if err != nil {
		return err
	}
	b := bufio.NewWriter(w)
	err = layout().Execute(b, map[string]any{
		"Page": p, "Policy": policy, "Style": template.CSS(style), "Script": template.JS(script), "Data": template.JS(text),
	})
	if err != nil {
		return err
	}
	return b.Flush()
}

// WriteFile writes the page to the file that --html names.
func WriteFile(path string, d *Data) error {
	if err := output.WriteFile(path, func(w io.Writer) error { return Write(w, d) }); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
