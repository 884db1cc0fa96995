package table

// Tombstones returns the number of deleted keys that the table remembers.
func (t *Table[K, V]) Tombstones() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.tombstones.recent) + len(t.tombstones.aging)
}
