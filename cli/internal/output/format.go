// Package output has the formatting that all commands share: output formats,
// tables that fit a terminal, legends, shortened names, partition lists and
// YAML.
package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A Format is an output format, as selected with -o.
type Format string

// The output formats. Some commands support only a subset.
const (
	Table Format = "table" // a table that fits the terminal's width
	Wide  Format = "wide"  // a table with all columns and no shortened values
	JSON  Format = "json"
	YAML  Format = "yaml"
)

// Structured reports whether f is a format for programs to read.
func (f Format) Structured() bool { return f == JSON || f == YAML }

// AddFlag adds the -o flag to cmd. The flag accepts the given formats, and
// defaults to the first.
func AddFlag(cmd *cobra.Command, target *Format, formats ...Format) {
	*target = formats[0]
	flag := &formatValue{target: target, formats: formats, cmd: cmd}
	cmd.Flags().VarP(flag, "output", "o", "`FORMAT`: "+flag.list())
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(flag.names(), cobra.ShellCompDirectiveNoFileComp))
}

// formatValue implements pflag.Value for the -o flag.
type formatValue struct {
	target  *Format
	formats []Format
	cmd     *cobra.Command
}

func (v *formatValue) String() string {
	if v.target == nil {
		return ""
	}
	return string(*v.target)
}

func (v *formatValue) Type() string { return "format" }

func (v *formatValue) Set(s string) error {
	if s == "html" && v.cmd.Flags().Lookup("html") != nil {
		return fmt.Errorf("must be one of %s; for an HTML report, use --html FILE", v.list())
	}
	if !slices.Contains(v.formats, Format(s)) {
		return fmt.Errorf("must be one of %s", v.list())
	}
	*v.target = Format(s)
	return nil
}

func (v *formatValue) list() string { return strings.Join(v.names(), ", ") }

func (v *formatValue) names() []string {
	names := make([]string, len(v.formats))
	for i, f := range v.formats {
		names[i] = string(f)
	}
	return names
}

// Print writes a JSON document as JSON or YAML, in a single Write call.
func Print(w io.Writer, format Format, json []byte) error {
	doc := bytes.TrimRight(json, "\n")
	if format == YAML {
		var err error
		doc, err = AppendYAML(make([]byte, 0, len(json)), doc)
		if err != nil {
			return err
		}
	} else {
		doc = append(doc, '\n')
	}
	_, err := w.Write(doc)
	return err
}

// EncodeJSON returns doc as one line with a newline. It does not escape <, >
// and &, which occur in expressions.
func EncodeJSON(doc any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(doc); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// PrintValue encodes value with [EncodeJSON], and writes it as JSON or YAML.
func PrintValue(w io.Writer, format Format, value any) error {
	doc, err := EncodeJSON(value)
	if err != nil {
		return err
	}
	return Print(w, format, doc)
}

// incompleteYAML follows a YAML document that was cut short, so that no parser
// accepts it. JSON needs no such mark, as it lacks its closing brackets.
const incompleteYAML = "\n[ the output is incomplete\n"

// Stream prints a JSON document as JSON or YAML, part by part. A part is used
// only until the next is read. It must not end within a string, a number or a
// list of numbers. Stream stops at the first error.
func Stream(w io.Writer, format Format, parts iter.Seq2[[]byte, error]) error {
	if format == YAML {
		return streamYAML(w, parts)
	}

	for part, err := range parts {
		if err != nil {
			return err
		}
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

func streamYAML(w io.Writer, parts iter.Seq2[[]byte, error]) error {
	next, stop := iter.Pull2(parts)
	defer stop()

	var failure error // of w or parts; it makes the JSON end early
	y := &yamlWriter{}
	y.refill = func() bool {
		if failure == nil {
			_, failure = w.Write(y.out)
			y.out = y.out[:0]
		}
		if failure != nil {
			return false
		}

		part, err, more := next()
		if err != nil {
			failure = err
			return false
		}
		y.in = part
		return more
	}

	// The search for text after the document writes the last of it.
	err := y.document()
	if failure != nil {
		err = failure
	}
	if err != nil {
		_, _ = io.WriteString(w, incompleteYAML) // err is the failure to report
	}
	return err
}
