package faultsim

import (
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
)

// some returns the running process with index n, or nil if no process is
// running.
func (w *World) some(n int) *Process {
	if alive := w.living(); len(alive) > 0 {
		return alive[n%len(alive)]
	}
	return nil
}

// Leave makes a process leave the group.
func (p *Process) Leave(alwaysLeave, promptly bool) {
	p.w.note("%s is to leave", p.Name)
	p.whenAwake(func() {
		p.leftAt = cmp.Or(p.leftAt, p.w.now)
		p.step(membership.Leave{Reason: "asked", AlwaysLeave: alwaysLeave, Prompt: promptly})
	})
}

// relaunch restarts a process unless it is running. Two processes with one
// instance id would be an operator's mistake.
func (w *World) relaunch(s Spec) {
	if slices.ContainsFunc(w.living(), func(p *Process) bool { return p.Name == s.Name }) {
		return
	}
	former := w.lastOf(s.Name)
	// A process that was killed while draining goes on with that, because as a
	// static member it inherits the empty assignment.
	s.Drain = s.Drain && former != nil && former.draining && former.ended == nil
	if former != nil && former.unheard() {
		s.Topics = former.topics // Keep the previous subscription, because the group might not detect a change.
	}
	w.Launch(s)
}

// unheard reports whether a process is a static member that offers Java's
// sticky assignor. With that assignor's user data, a restarted member cannot
// learn which subscription the group has stored for it.
func (p *Process) unheard() bool {
	return p.Instance != "" && slices.Contains(p.spec.Offers, protocol.StickyName)
}

// deployed restarts a process after a second, or once its previous instance has
// exited.
func (w *World) deployed(s Spec) {
	w.at(w.now+time.Second, func() {
		if slices.ContainsFunc(w.living(), func(p *Process) bool { return p.Name == s.Name && p.leftAt > 0 }) {
			w.deployed(s)
			return
		}
		w.relaunch(s)
	})
}

// lastOf returns the most recently started process with the given name, or nil.
func (w *World) lastOf(name string) *Process {
	for _, p := range slices.Backward(w.procs) {
		if p.Name == name {
			return p
		}
	}
	return nil
}
