package edit

// Keep makes the accepted version of each plugin outlast upgrades, until
// Release. [Watch.Run] calls both.
func (w *Watch) Keep() { w.setKeeping(true) }

// Release lets replaced versions of plugins end.
func (w *Watch) Release() { w.setKeeping(false) }

func (w *Watch) setKeeping(keeping bool) {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.keeping = keeping
	w.keepLocked()
}

// keepLocked keeps the processes of the accepted plugins running, in place of
// those kept so far. If one has ended, as when it was withdrawn, the member has
// only the latest version left, which becomes the accepted one.
func (w *Watch) keepLocked() {
	// The old plugins are released last, so that one which stays accepted is
	// kept throughout.
	defer w.release()
	w.release = func() {}
	if !w.keeping || !w.edits.pins() {
		return
	}

	// The first call finds the plugins that have ended, and holds the others
	// until the second has kept the version that results.
	release, ended := w.edits.accepted.keep()
	defer release()
	for _, i := range ended {
		w.edits.force(i)
	}
	w.release, _ = w.edits.accepted.keep()
}

// keep keeps the processes of the version's plugins running until release is
// called. It also returns the indexes of the parts whose process has ended.
func (v *version) keep() (release func(), ended []int) {
	var releases []func()
	for i, p := range v.parts {
		if p.plugin == nil {
			continue
		}
		release, found := p.plugin.Keep(p.name)
		releases = append(releases, release)
		if !found {
			ended = append(ended, i)
		}
	}

	return func() {
		for _, release := range releases {
			release()
		}
	}, ended
}
