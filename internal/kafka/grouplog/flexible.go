package grouplog

import (
	"encoding/binary"
	"unicode/utf8"
)

// flexible reads Kafka's flexible format (KIP-482), with compact lengths and
// tagged fields. After an error, the broken field is set and all reads return
// zero. The reader never allocates more array elements than the remaining bytes
// could hold.
type flexible struct {
	rest   []byte
	broken bool
}

func (f *flexible) take(n int) []byte {
	if f.broken || n < 0 || n > len(f.rest) {
		f.broken, f.rest = true, nil
		return nil
	}
	b := f.rest[:n]
	f.rest = f.rest[n:]
	return b
}

func (f *flexible) int8() int8 {
	b := f.take(1)
	if b != nil {
		return int8(b[0])
	}
	return 0
}

func (f *flexible) int32() int32 {
	b := f.take(4)
	if b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (f *flexible) id() (id TopicID) {
	copy(id[:], f.take(len(id)))
	return id
}

func (f *flexible) uvarint() int {
	n, size := binary.Uvarint(f.rest)
	if size <= 0 || n > 1<<31 {
		f.take(-1)
		return 0
	}
	f.take(size)
	return int(n)
}

// text reads a string; a null is "".
func (f *flexible) text() string {
	n := f.uvarint()
	if n == 0 {
		return ""
	}
	b := f.take(n - 1)
	if !utf8.Valid(b) {
		f.take(-1)
		return ""
	}
	return string(b)
}

// count reads the length of an array whose elements take at least size bytes
// each.
func (f *flexible) count(size int) int {
	n := f.uvarint() - 1
	if n > len(f.rest)/size {
		f.take(-1)
	}
	if f.broken || n < 0 {
		return 0
	}
	return n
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
func (f *flexible) tags(each func(tag int, body *flexible)) {
	for range f.uvarint() {
		tag, size := f.uvarint(), f.uvarint()
		body := &flexible{rest: f.take(size)}
		if f.broken {
			return
		}
		if each != nil {
			each(tag, body)
		}
		f.broken = f.broken || body.broken
	}
}
