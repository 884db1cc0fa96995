package loop

import "github.com/assignkit/assignkit/internal/group/membership"

// Abandon ends the member because its cluster is gone. All partitions are lost,
// and [Result.Refusal] is err.
func (l *Loop) Abandon(err error) {
	l.Post(func() {
		l.abandoned.Store(true)
		l.start()
		l.beginShutdown("its cluster was replaced")
		l.step(membership.Abandon{Err: err})
	})
}

// Restore sets the labels and the capacity, unless they are nil. It does not
// wait, so it may be called before Run.
func (l *Loop) Restore(labels *map[string]string, capacity *int32) {
	if labels != nil {
		l.restore(membership.Labels{To: *labels})
	}
	if capacity != nil {
		l.restore(membership.Capacity{To: *capacity})
	}
}

func (l *Loop) restore(in membership.Input) {
	l.Post(func() {
		out := l.try(in)
		if out.Refused != nil {
			l.opts.Trouble(out.Refused)
		}
	})
}
