package records

import (
	"runtime"
	"runtime/debug"
	"testing"
	"weak"

	"pgregory.net/rapid"
)

// A poolModel knows each buffer by the address of its first byte.
type poolModel struct {
	pool Pool
	lent [][]byte
	free map[*byte]int // the capacity of each buffer that the pool should have
}

func addressOf(buffer []byte) *byte { return &buffer[:1][0] }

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
	delete(m.free, addressOf(buffer))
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

func TestAPoolLendsEachBufferOnce(t *testing.T) {
	// A collection would empty the pool.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))

	rapid.Check(t, func(t *rapid.T) {
		m := &poolModel{free: map[*byte]int{}}
		t.Repeat(map[string]func(*rapid.T){"get": m.get, "get too": m.get, "put": m.put, "put foreign": m.putForeign})
	})
}

func TestAPoolKeepsNoBufferAlive(t *testing.T) {
	var pool Pool
	buffer := pool.Get(1 << 20)
	memory := weak.Make(addressOf(buffer))

	pool.Put([][]byte{buffer})
	runtime.GC()

	if memory.Value() != nil {
		t.Error("the buffer has survived a collection, want it freed")
	}
	if got := pool.Get(1 << 20); cap(got) != 1<<20 {
		t.Errorf("Get then has capacity %d, want a new buffer of %d", cap(got), 1<<20)
	}
}

// Go's allocator has some of the pool's sizes, so Put also gets buffers of a
// class that Get is never asked for, as with batches just below minPooled.
func TestAPoolForgetsCollectedBuffers(t *testing.T) {
	const rounds, batches = 8, 50

	rapid.Check(t, func(t *rapid.T) {
		size := rapid.OneOf(rapid.IntRange(800, 1100), rapid.IntRange(1, 1<<14)).Draw(t, "bytes")
		outgrown := rapid.Bool().Draw(t, "outgrown")
		var pool Pool

		for range rounds {
			for range batches {
				buffer := pool.clone(make([]byte, size))
				if outgrown {
					buffer = append(buffer, make([]byte, size)...)
				}
				pool.Put([][]byte{buffer})
			}
			runtime.GC()
		}

		entries := 0
		for _, free := range pool.free {
			entries += len(free)
		}
		if entries > 3*batches {
			t.Fatalf("the pool lists %d buffers, want no more than the last collections have freed, %d",
				entries, 3*batches)
		}
	})
}

func TestSizeClassesCoverEverySizeOfAResponse(t *testing.T) {
	var pool Pool
	previous, _ := classOf(minPooled)
	previous--

	for n := int64(minPooled); n < 1<<30; {
		index, size := classOf(int(n))
		same, _ := classOf(size)
		if index != previous+1 || same != index || index >= len(pool.free) || int64(size) < n {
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

	if got := pool.Get(minPooled); got != nil {
		t.Errorf("Get has capacity %d, want nil", cap(got))
	}
}
