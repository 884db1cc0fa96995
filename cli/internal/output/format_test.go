package output

import (
	"bytes"
	"errors"
	"iter"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

var streamedParts = []string{`{"steps":[`, `{"a":[1,2],"b":"no"}`, ``, `,{"a":[],"b":{}}`, `],"n":1}` + "\n"}

// partsUntil yields the first n of streamedParts, and then err if that is not nil.
func partsUntil(n int, err error) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, part := range streamedParts[:n] {
			if !yield([]byte(part), nil) {
				return
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

func TestStreamPrintsWhatPrintDoes(t *testing.T) {
	for _, format := range []Format{JSON, YAML} {
		var got, want bytes.Buffer
		printErr := Print(&want, format, []byte(strings.Join(streamedParts, "")))

		err := Stream(&got, format, partsUntil(len(streamedParts), nil))

		if err != nil || printErr != nil || got.String() != want.String() {
			t.Errorf("Stream(%s) = %q, %v, want %q, %v", format, &got, err, &want, printErr)
		}
	}
}

func TestStreamLeavesNoValidDocumentAfterAFailure(t *testing.T) {
	broken := errors.New("broken")
	for _, format := range []Format{JSON, YAML} {
		for n := 1; n < len(streamedParts); n++ {
			var got bytes.Buffer
			err := Stream(&got, format, partsUntil(n, broken))

			var parsed any
			if !errors.Is(err, broken) || yaml.Unmarshal(got.Bytes(), &parsed) == nil {
				t.Errorf("Stream(%s) of %d parts = %q, %v, want an invalid text and the error", format, n, &got, err)
			}
		}
	}
}
