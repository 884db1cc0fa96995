package transact

// Nameless omits the member's identity from commits, which disables fencing.
func (s *Session) Nameless() { s.nameless = true }

// Midway sets a function that runs between each transaction's writes and its
// commit.
func (s *Session) Midway(f func()) { s.midway = f }
