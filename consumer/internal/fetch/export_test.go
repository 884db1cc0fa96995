package fetch

import "reflect"

// Memory returns the bytes that partitions hold, and those that wait for reuse.
// Call it only while the fetcher's goroutines are blocked.
func (f *Fetcher) Memory() (buffered, pooled int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.buffered, reflect.ValueOf(f.pool).Elem().FieldByName("bytes").Int()
}
