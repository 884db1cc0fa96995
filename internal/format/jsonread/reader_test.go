package jsonread

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func newReader(text string) *Reader {
	r := &Reader{Names: map[string]string{}}
	r.Reset([]byte(text))
	return r
}

func TestObjectRejectsDuplicateAtAnyPosition(t *testing.T) {
	const keys = 2 * len(KeySet{}.first)
	var entries strings.Builder
	for i := range keys {
		fmt.Fprintf(&entries, `"%d":0,`, i)
	}
	for i := range keys {
		r := newReader(fmt.Sprintf(`{%s"%d":0}`, &entries, i))
		err := r.Object(Key, func(string) error { r.Value(); return nil })
		e, ok := errors.AsType[*Error](err)
		if want := fmt.Sprintf(`["%d"]: appears twice`, i); !ok || e.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestUnpairedSurrogateIsReplaced(t *testing.T) {
	r := newReader(`"a\ud800b\udc00\ud83d\ude00\ud800"`)

	got, err := r.ReadString()

	if want := "a\ufffdb\ufffd😀\ufffd"; got != want || err != nil {
		t.Errorf("ReadString() = %q, %v, want %q", got, err, want)
	}
}

func TestInvalidUTF8(t *testing.T) {
	r := newReader("\"a\xff\"")
	if s, err := r.ReadString(); err == nil {
		t.Errorf("ReadString() = %q, want an error", s)
	}
}
