package output

import (
	"io"
	"iter"
)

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
