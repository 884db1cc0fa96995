package grouplog

import (
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kbin"
)

// flexible reads Kafka's flexible format (KIP-482). It adds tagged fields and
// stricter checks to [kbin.Reader], whose reads return zero after an error.
type flexible struct{ kbin.Reader }

// fail makes Ok false, as any read of an impossible length does.
func (f *flexible) fail() { f.Span(-1) }

// text reads a string; a null is "".
func (f *flexible) text() string {
	b := f.CompactNullableBytes()
	if !utf8.Valid(b) {
		f.fail()
	}
	return string(b)
}

// count reads the length of an array whose elements take at least size bytes
// each. It thereby limits what a damaged record can allocate.
func (f *flexible) count(size int) int {
	n := int(f.Uvarint()) - 1
	if n > len(f.Src)/size {
		f.fail()
		return 0
	}
	return max(n, 0)
}

func (f *flexible) texts() []string {
	list := make([]string, f.count(1))
	for i := range list {
		list[i] = f.text()
	}
	return list
}

// tags reads tagged fields, and passes every tag and its body to the callback,
// which may be nil.
func (f *flexible) tags(each func(tag uint32, body *flexible)) {
	for n := f.Uvarint(); n > 0 && f.Ok(); n-- {
		tag := f.Uvarint()
		body := &flexible{kbin.Reader{Src: f.Span(int(f.Uvarint()))}}
		if each != nil {
			each(tag, body)
		}
		if !body.Ok() {
			f.fail()
		}
	}
}
