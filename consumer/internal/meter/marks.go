package meter

// trustAfter is how many records in a row a handler must mark before its marks
// are trusted again.
const trustAfter = 10

// Marks follows how a Sarama handler marks its records. If no further record
// waits, only a mark shows when the handler has finished one. The zero value
// expects a mark for each record.
type Marks struct {
	doubts int   // how many more records must be marked one by one
	at     int64 // the records that were received at the last mark
	step   int64 // the records between the last two marks
}

// Late reports whether the handler has recently left a record unmarked. Its
// time since the last record may then be idle time.
func (m *Marks) Late() bool { return m.doubts > 0 }

// Omitted notes that the handler has received a record without marking the one
// before.
func (m *Marks) Omitted() { m.doubts = trustAfter }

// Marked notes that the handler has marked the last of all the records that it
// has received. It reports whether the handler marks at regular counts. Such a
// mark follows its record directly, unlike one that a timer sets.
func (m *Marks) Marked(received int64) (regular bool) {
	step := received - m.at
	regular = step == m.step
	m.at = received
	m.step = step
	if step == 1 {
		m.doubts = max(0, m.doubts-1)
	}
	return regular
}
