package records

import (
	"math/bits"
	"slices"
	"sync"
	"weak"
)

const (
	// minPooled is the size below which allocating is as cheap as reusing.
	minPooled = 1 << 10
	// Each power of two has 1<<classBits size classes, so a buffer is at most
	// an eighth too large, as with Go's allocator.
	classBits = 3
)

// A Pool keeps buffers for reuse. It is safe for concurrent use. A nil Pool
// keeps nothing.
//
// It holds them weakly, so the next garbage collection frees those that are not
// in use. They therefore cost no more than the garbage that they replace. A
// sync.Pool would count as live memory, which the collector lets the heap
// double.
type Pool struct {
	mu   sync.Mutex
	free [32 << classBits][]weak.Pointer[[]byte] // by size class
}

// classOf returns the index and the size of the smallest class that holds n
// bytes.
func classOf(n int) (index, size int) {
	shift := bits.Len(uint(n-1)) - 1 - classBits
	steps := (n-1)>>shift + 1
	return shift<<classBits + steps - 1<<classBits - 1, steps << shift
}

// Get returns an empty buffer with room for n bytes, or nil if the caller
// should allocate it.
func (p *Pool) Get(n int) []byte {
	if p == nil || n < minPooled {
		return nil
	}

	index, size := classOf(n)
	if buffer := p.take(index); buffer != nil {
		return *buffer
	}
	return make([]byte, 0, size)
}

// take returns the latest buffer of a class, which is the most likely to be in
// the CPU's cache, or nil.
func (p *Pool) take(class int) (buffer *[]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()

	free := p.free[class]
	for buffer == nil && len(free) > 0 {
		buffer = free[len(free)-1].Value()
		free = free[:len(free)-1]
	}
	p.free[class] = free
	return buffer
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
		if size != cap(buffer) {
			continue
		}

		// Go's allocator has some of the same sizes, so a class may get buffers
		// that Get never asks for. Its list grows only for uncollected ones.
		free := p.free[index]
		if len(free) == cap(free) {
			free = slices.DeleteFunc(free, collected)
		}
		p.free[index] = append(free, weak.Make(new(buffer[:0])))
	}
}

func collected(buffer weak.Pointer[[]byte]) bool { return buffer.Value() == nil }

// clone returns a copy of b, in a buffer of the pool if that has a class for
// it.
func (p *Pool) clone(b []byte) []byte {
	buffer := p.Get(len(b))
	return append(buffer, b...)
}
