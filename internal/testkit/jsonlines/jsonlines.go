// Package jsonlines reads a journal that has one JSON value on each line. Its
// writer may still be running, or may have been killed in the middle of a line.
package jsonlines

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// A Reader follows a journal while it grows.
type Reader[T any] struct {
	lines   *bufio.Reader
	partial []byte
	values  []T
}

// NewReader returns a reader of the journal in r.
func NewReader[T any](r io.Reader) *Reader[T] { return &Reader[T]{lines: bufio.NewReader(r)} }

// All returns the values of all lines that are complete by now, including those
// that earlier calls returned.
func (r *Reader[T]) All() ([]T, error) {
	for {
		text, err := r.lines.ReadBytes('\n')
		r.partial = append(r.partial, text...)
		if errors.Is(err, io.EOF) {
			return r.values, nil
		}
		if err != nil {
			return nil, err
		}
		var value T
		err = json.Unmarshal(r.partial, &value)
		if err != nil {
			return nil, fmt.Errorf("line %d of the journal: %w", len(r.values)+1, err)
		}
		r.values = append(r.values, value)
		r.partial = r.partial[:0]
	}
}
