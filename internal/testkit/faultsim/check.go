package faultsim

// checkInvariants runs after each event. The checks do not change the
// simulation's state.
func (w *World) checkInvariants() {
	w.check(w.checkOwners())
	w.check(w.checkPolicy())
	w.check(w.checkPairs())
	w.check(w.offsets.after(w))
	w.check(w.checkZombies())
	w.check(w.checkShutdowns())
}

// check records an error as a fault.
func (w *World) check(err error) {
	if err != nil {
		w.fault("%v", err)
	}
}
