package topics

// Is returns a topic's metadata.
var Is = is

// Apply applies a response that has the topics, and reports whether w is unsure.
func (w *Static) Apply(found ...Topic) bool { return w.apply(snapshot{found: there(found...)}) }
