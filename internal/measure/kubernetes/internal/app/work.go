package app

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// The tags of bad images. Every other tag is a good image.
const (
	OutOfMemory = "oom"         // is killed while it loads state
	Fails       = "fails"       // exits at its first record
	Retries     = "retries"     // retries its first record for ever
	CannotLoad  = "cannot-load" // retries OnAssign for ever
)

// BadRecord is a value that only an image with the tag Skips can handle.
const (
	BadRecord = "bad"
	Skips     = "skips"
)

const (
	loadTime        = 5 * time.Second // for one partition's state
	concurrentLoads = 8
)

func (a *app) hasTag(tag string) bool { return strings.HasSuffix(a.Image, ":"+tag) }

// load spends time on loading state. It returns the time that is still needed
// if ctx ends first.
func (a *app) load(ctx context.Context, needed time.Duration) (time.Duration, error) {
	if a.hasTag(OutOfMemory) {
		time.Sleep(loadTime / 2)
		return needed, killSelf()
	}
	if a.hasTag(CannotLoad) {
		return needed, errors.New("this image has the wrong password")
	}
	end := time.Now().Add(needed)
	_ = poll.Sleep(ctx, needed) // a partly loaded state is kept
	return max(time.Until(end), 0), nil
}

func killSelf() error {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	return self.Kill()
}

// handle processes one record.
func (a *app) handle(partition int32, offset int64, produced time.Time) error {
	if a.hasTag(Fails) || a.hasTag(Retries) {
		return errors.New("this image cannot decode the record")
	}
	time.Sleep(a.Work)
	return a.journal.Write(journal.Event{
		Kind: journal.Record, Partition: partition, Offset: offset, Delay: time.Since(produced),
	})
}
