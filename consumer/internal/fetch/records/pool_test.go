package records

import (
	"maps"
	"testing"

	"pgregory.net/rapid"
)

// A poolModel knows each buffer by the address of its first byte.
type poolModel struct {
	pool   Pool
	lent   [][]byte
	free   map[*byte]int  // the capacity of each buffer that the pool should have
	unused map[*byte]bool // those that have stayed there since the last Expire
}

func addressOf(buffer []byte) *byte { return &buffer[:1][0] }

// contents returns the capacity of each buffer in the pool, and their sum.
func (p *Pool) contents() (buffers map[*byte]int, bytes int64) {
	buffers = map[*byte]int{}
	for index := range p.classes {
		for _, buffer := range p.classes[index].free {
			buffers[addressOf(buffer)] = cap(buffer)
			bytes += int64(cap(buffer))
		}
	}
	return buffers, bytes
}

func (m *poolModel) forget(address *byte) {
	delete(m.free, address)
	delete(m.unused, address)
}

func (m *poolModel) get(t *rapid.T) {
	n := rapid.OneOf(rapid.IntRange(minPooled, 1300), rapid.IntRange(minPooled, 1<<16)).Draw(t, "bytes")

	buffer := m.pool.Get(n)

	if len(buffer) != 0 || cap(buffer) < n || cap(buffer) > n+n/8 {
		t.Fatalf("Get(%d) has length %d and capacity %d, want it empty and at most an eighth too large",
			n, len(buffer), cap(buffer))
	}
	for _, lent := range m.lent {
		if addressOf(lent) == addressOf(buffer) {
			t.Fatalf("Get(%d) returned a buffer that is in use, want another", n)
		}
	}
	_, reused := m.free[addressOf(buffer)]
	for _, size := range m.free {
		if size == cap(buffer) && !reused {
			t.Fatalf("Get(%d) allocated, want the free buffer of %d bytes", n, size)
		}
	}
	m.forget(addressOf(buffer))
	m.lent = append(m.lent, buffer[:n])
}

func (m *poolModel) put(t *rapid.T) {
	n := rapid.IntRange(0, len(m.lent)).Draw(t, "buffers")

	m.pool.Put(m.lent[:n])

	for _, buffer := range m.lent[:n] {
		m.free[addressOf(buffer)] = cap(buffer)
	}
	m.lent = m.lent[n:]
}

// No class has an odd size, or one below minPooled.
func (m *poolModel) putForeign(t *rapid.T) {
	odd := 1 + 2*rapid.IntRange(0, 1<<12).Draw(t, "half")
	m.pool.Put([][]byte{nil, make([]byte, odd), make([]byte, minPooled/2)})
}

func (m *poolModel) limit(t *rapid.T) {
	limit := rapid.Int64Range(-10, m.pool.bytes+10).Draw(t, "limit")

	m.pool.Limit(limit)

	left, bytes := m.pool.contents()
	if bytes > max(limit, 0) {
		t.Fatalf("the pool holds %d bytes, want at most %d", bytes, limit)
	}
	smallestDropped := 0
	for address, size := range m.free {
		if left[address] == 0 {
			m.forget(address)
			if smallestDropped == 0 || size < smallestDropped {
				smallestDropped = size
			}
		}
	}
	if smallestDropped == 0 {
		return
	}
	if bytes+int64(smallestDropped) <= limit {
		t.Fatalf("a buffer of %d bytes was dropped with %d of %d in use, want it kept", smallestDropped, bytes, limit)
	}
	for _, size := range left {
		if size > smallestDropped {
			t.Fatalf("a buffer of %d bytes was dropped before one of %d, want the largest first", smallestDropped, size)
		}
	}
}

func (m *poolModel) expire(t *rapid.T) {
	m.pool.Expire()

	left, _ := m.pool.contents()
	for address := range m.unused {
		if size := left[address]; size > 0 {
			t.Fatalf("an unused buffer of %d bytes is still in the pool, want it dropped", size)
		}
	}
	for address := range m.unused {
		m.forget(address)
	}
	for address := range m.free {
		m.unused[address] = true
	}
}

func (m *poolModel) check(t *rapid.T) {
	got, bytes := m.pool.contents()
	if !maps.Equal(got, m.free) {
		t.Fatalf("the pool has the buffers %v, want %v", got, m.free)
	}
	if m.pool.bytes != bytes {
		t.Fatalf("the pool counts %d bytes, want %d", m.pool.bytes, bytes)
	}
}

func TestAPoolLendsEachBufferOnceAndCountsTheRest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &poolModel{free: map[*byte]int{}, unused: map[*byte]bool{}}
		t.Repeat(map[string]func(*rapid.T){
			"get": m.get, "get too": m.get, "put": m.put, "put foreign": m.putForeign,
			"limit": m.limit, "expire": m.expire, "": m.check,
		})
	})
}

func TestSizeClassesCoverEverySizeOfAResponse(t *testing.T) {
	var pool Pool
	previous, _ := classOf(minPooled)
	previous--

	for n := int64(minPooled); n < 1<<30; {
		index, size := classOf(int(n))
		same, _ := classOf(size)
		if index != previous+1 || same != index || index >= len(pool.classes) || int64(size) < n {
			t.Fatalf("classOf(%d) = %d, %d, and that size has class %d; want class %d for both",
				n, index, size, same, previous+1)
		}
		previous = index
		n = int64(size) + 1
	}
}

func TestAPoolLeavesSmallBuffersToTheCaller(t *testing.T) {
	var pool Pool
	for _, n := range []int{-1, 0, 1, minPooled - 1} {
		if got := pool.Get(n); got != nil {
			t.Errorf("Get(%d) has capacity %d, want nil", n, cap(got))
		}
	}
}

func TestANilPoolKeepsNothing(t *testing.T) {
	var pool *Pool

	pool.Put([][]byte{make([]byte, minPooled)})
	pool.Limit(0)
	pool.Expire()

	if got := pool.Get(minPooled); got != nil {
		t.Errorf("Get has capacity %d, want nil", cap(got))
	}
}
