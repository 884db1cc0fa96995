package shutdown

import "context"

// On arranges for release() and then stop() to run when ctx ends. If the
// channel named ended is closed first, only release() runs. The release
// function may be nil. The result is a copy of ctx that is never cancelled.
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
		await() // stop synchronously, so that the member does not join the group just to leave it
	} else {
		go await()
	}
	return context.WithoutCancel(ctx)
}
