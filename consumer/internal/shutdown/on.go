package shutdown

import "context"

// On calls release and then stop when ctx ends. If ended is closed first, it
// calls only release, which may be nil. It returns ctx without its
// cancellation.
func On(ctx context.Context, release context.CancelFunc, stop func(), ended <-chan struct{}) context.Context {
	if release == nil {
		release = func() {}
	}
	await := func() {
		select {
		case <-ctx.Done():
			release()
			stop()
		case <-ended:
			release()
		}
	}
	if ctx.Err() != nil {
		await() // now, so that the member does not join only to leave
	} else {
		go await()
	}
	return context.WithoutCancel(ctx)
}
