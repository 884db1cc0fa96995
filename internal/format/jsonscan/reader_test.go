package jsonscan

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func newReader(text string) *Reader {
	return &Reader{Scanner: Scanner{Text: []byte(text)}, Names: map[string]string{}}
}

func TestObjectRejectsDuplicateAtAnyPosition(t *testing.T) {
	const keys = 2 * len(KeySet{}.first)
	var entries strings.Builder
	for i := range keys {
		fmt.Fprintf(&entries, `"%d":0,`, i)
	}
	for i := range keys {
		r := newReader(fmt.Sprintf(`{%s"%d":0}`, &entries, i))
		err := r.Object(Key, func(string) error { r.Skip(); return nil })
		e, ok := errors.AsType[*Error](err)
		if want := fmt.Sprintf(`["%d"]: appears twice`, i); !ok || e.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestInvalidUTF8(t *testing.T) {
	r := newReader("\"a\xff\"")
	if s, err := r.ReadString(); err == nil {
		t.Errorf("ReadString() = %q, want an error", s)
	}
}
