package records

import (
	"math/bits"
	"slices"
	"sync"
)

const (
	// minPooled is the size below which allocating is as cheap as reusing.
	minPooled = 1 << 10
	// Each power of two has 1<<classBits size classes, so a buffer is at most an
	// eighth too large, as with Go's allocator.
	classBits = 3
)

// A Pool keeps buffers for reuse. Unlike a sync.Pool, it knows how much memory it
// holds. It is safe for concurrent use. A nil Pool keeps nothing.
type Pool struct {
	mu      sync.Mutex
	classes [32 << classBits]sizeClass
	bytes   int64
}

type sizeClass struct {
	free   [][]byte
	unused int // how many of free have stayed there since the last Expire
}

// classOf returns the index and the size of the smallest class that holds n bytes.
func classOf(n int) (index, size int) {
	shift := bits.Len(uint(n-1)) - 1 - classBits
	steps := (n-1)>>shift + 1
	return shift<<classBits + steps - 1<<classBits - 1, steps << shift
}

// Get returns an empty buffer with room for n bytes, or nil if the caller should
// allocate it.
func (p *Pool) Get(n int) []byte {
	if p == nil || n < minPooled {
		return nil
	}

	index, size := classOf(n)
	if buffer := p.take(&p.classes[index]); buffer != nil {
		return buffer
	}
	return make([]byte, 0, size)
}

func (p *Pool) take(class *sizeClass) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(class.free) == 0 {
		return nil
	}

	// The latest buffer is the most likely to be in the CPU's cache.
	last := len(class.free) - 1
	buffer := class.free[last]
	p.discard(class, last, last+1)
	return buffer
}

// discard forgets a class's buffers from index i to below j.
func (p *Pool) discard(class *sizeClass, i, j int) {
	for _, buffer := range class.free[i:j] {
		p.bytes -= int64(cap(buffer))
	}
	class.free = slices.Delete(class.free, i, j)
	class.unused = min(class.unused, len(class.free))
}

// Put takes back buffers that nobody can read any more. It ignores those that
// cannot have come from Get.
func (p *Pool) Put(buffers [][]byte) {
	if p == nil || len(buffers) == 0 {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, buffer := range buffers {
		index, size := classOf(max(cap(buffer), minPooled))
		if size == cap(buffer) {
			p.classes[index].free = append(p.classes[index].free, buffer[:0])
			p.bytes += int64(size)
		}
	}
}

// Limit leaves buffers to the garbage collector, the largest first, until the pool
// holds at most the given bytes.
func (p *Pool) Limit(bytes int64) {
	if p == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for index := len(p.classes) - 1; p.bytes > max(bytes, 0); {
		if class := &p.classes[index]; len(class.free) > 0 {
			p.discard(class, 0, 1)
		} else {
			index--
		}
	}
}

// Expire leaves to the garbage collector the buffers that nobody has needed since
// its last call.
func (p *Pool) Expire() {
	if p == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for index := range p.classes {
		class := &p.classes[index]
		p.discard(class, 0, class.unused)
		class.unused = len(class.free)
	}
}

// clone returns a copy of b, in a buffer of the pool if that has a class for it.
func (p *Pool) clone(b []byte) []byte {
	buffer := p.Get(len(b))
	return append(buffer, b...)
}
