package records_test

import (
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// The decoder takes a slower path if its output has fewer spare bytes than it
// would allocate itself.
func TestZstdHasSpareBytes(t *testing.T) {
	b := sized(t, orders(16, 1024))
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	own, err := decoder.DecodeAll(b[batchHeader:], nil)
	if err != nil {
		t.Fatal(err)
	}
	_, allocated, err := b.Decode(nil)
	if err != nil || allocated < cap(own) {
		t.Errorf("allocated = %d, %v, want at least %d bytes", allocated, err, cap(own))
	}
}

// Frames of unknown size share a buffer, whose size follows theirs.
func TestZstdWithoutDeclaredSize(t *testing.T) {
	for _, n := range []int{1, 300, 16, 300} {
		plain := orders(n, 1024)
		got, err := decode(streamed(t, plain))
		want := franz(t, plain)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%d records = %.200q, %v, want %.200q", n, got, err, want)
		}
	}
}
