package plugin

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	host "github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// specName is what plugins are called in specifications, before the colon.
const specName = "plugin"

// ending is the time allowed for stopping plugins.
const ending = 3 * time.Second

// current holds the streams of the most recent run.
var current atomic.Pointer[iostreams.Streams]

// Register registers the "plugin" specification, unless the program already
// has. Plugin failures are logged to the standard error of the latest caller.
func Register(io *iostreams.Streams) {
	current.Store(io)
	register()
}

var register = sync.OnceFunc(func() {
	if _, taken := strategy.Lookup(specName); taken {
		return
	}
	d := host.Definition(host.Config{Logger: logger()})
	parsed := d.New
	d.New = func(s strategy.Spec) (strategy.Assignor, error) {
		a, err := parsed(s)
		if err == nil {
			linger(current.Load()) // an interrupted command closes it
		}
		return a, err
	}
	strategy.Register(specName, d)
})

// linger gives a run that is interrupted the time to end plugins.
func linger(s *iostreams.Streams) {
	for {
		now := s.Linger.Load()
		if now >= int64(ending) || s.Linger.CompareAndSwap(now, int64(ending)) {
			return
		}
	}
}

// logger returns a logger for warnings and errors.
func logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(errorStream{}, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// errorStream is the standard error of the current run.
type errorStream struct{}

func (errorStream) Write(p []byte) (int, error) { return current.Load().Err.Write(p) }
