package jsonread

import (
	"errors"
	"testing"
)

func TestEveryPrefixIsTruncated(t *testing.T) {
	const text = `{"a\u00e9\n":[-1.5e+3,true,null,"é\ud83d\ude00"]}`
	for end := range len(text) {
		column, err := Check([]byte(text[:end]))

		if column != end || !errors.Is(err, ErrTruncated) {
			t.Errorf("Check(%q) = %d, %v, want %d, %v", text[:end], column, err, end, ErrTruncated)
		}
	}
}
