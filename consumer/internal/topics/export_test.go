package topics

// Is builds topic metadata from a name, a partition count and an id.
var Is = is

// Apply applies a metadata response with the given topics. It reports whether
// the watcher would refresh again soon.
func (s *Static) Apply(found ...Topic) bool { return s.apply(snapshot{found: there(found...)}) }
