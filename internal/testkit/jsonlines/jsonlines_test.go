package jsonlines

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestReaderWaitsForTheRestOfALine(t *testing.T) {
	text := bytes.NewBufferString("1\n2")
	reader := NewReader[int](text)
	if got, err := reader.All(); err != nil || !slices.Equal(got, []int{1}) {
		t.Fatalf("All with half a line = %v, %v; want [1]", got, err)
	}
	text.WriteString("3\n")
	if got, err := reader.All(); err != nil || !slices.Equal(got, []int{1, 23}) {
		t.Errorf("All with the whole line = %v, %v; want [1 23]", got, err)
	}
}

func TestReaderNamesABrokenLine(t *testing.T) {
	_, err := NewReader[int](strings.NewReader("1\nbroken\n3\n")).All()
	if err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("All = %v, want an error about line 2", err)
	}
}
