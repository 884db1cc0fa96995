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

// specName is the strategy name that selects a plugin, as in "plugin:NAME".
const specName = "plugin"

// ending is the time allowed for stopping plugins.
const ending = 3 * time.Second

// current holds the standard streams that were last passed to [Register].
var current atomic.Pointer[iostreams.Streams]

// Register registers the strategy "plugin", unless that name is already taken.
// Plugin failures are logged to the standard error stream that was last passed
// to Register.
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
			linger(current.Load()) // an interrupted command must still stop the plugin
		}
		return a, err
	}
	strategy.Register(specName, d)
})

// linger extends the grace period after an interrupt, so that the command has
// time to stop its plugins.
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
