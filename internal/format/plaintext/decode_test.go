package plaintext

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReaderDecodes(t *testing.T) {
	tests := []struct {
		name, in, want string
		wantErr        error
	}{
		{name: "empty"},
		{name: "one byte", in: "a", want: "a"},
		{name: "UTF-8 with a mark", in: "\ufeffé\r\n", want: "é\r\n"},
		{name: "UTF-16 LE", in: "\xff\xfea\x00\xe9\x00\n\x00", want: "aé\n"},
		{name: "UTF-16 BE", in: "\xfe\xff\x00a\xd8\x3d\xde\x00", want: "a😀"},
		{name: "invalid UTF-8", in: "caf\xe9", want: "caf\xe9"},
		{name: "invalid UTF-8 after a mark", in: "\ufeffcaf\xe9", want: "caf\xe9"},
		{name: "U+FFFD in UTF-8", in: "a\ufffd", want: "a\ufffd"},
		{name: "U+FFFD in UTF-16 LE", in: "\xff\xfe\xfd\xff", want: "\ufffd"},
		{name: "U+FFFD in UTF-16 BE", in: "\xfe\xff\xff\xfd", want: "\ufffd"},
		{name: "a log truncated in place", in: "\x00\x00\x00a\n", want: "\x00\x00\x00a\n"},
		{name: "UTF-16 LE without a mark", in: "a\x00:\x00", wantErr: errNoMark},
		{name: "UTF-16 BE without a mark", in: "\x00a\x00:", wantErr: errNoMark},
		{name: "half a unit", in: "\xff\xfea\x00b", wantErr: errDamaged},
		{name: "a lone surrogate", in: "\xfe\xff\xd8\x3d\x00a", wantErr: errDamaged},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			byteByByte := iotest.OneByteReader(strings.NewReader(test.in))
			for _, in := range []io.Reader{strings.NewReader(test.in), byteByByte} {
				got, err := io.ReadAll(NewReader(in))

				if !errors.Is(err, test.wantErr) || err == nil && string(got) != test.want {
					t.Errorf("ReadAll() = %q, %v, want %q, %v", got, err, test.want, test.wantErr)
				}
				if err != nil && !errors.Is(err, ErrEncoding) {
					t.Errorf("ReadAll() = %v, want an ErrEncoding", err)
				}
			}
		})
	}
}
