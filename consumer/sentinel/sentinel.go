package sentinel

import (
	"os"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// Variable is the environment variable that assignctl run sets for the program
// that it starts. It holds the file descriptor of the sentinel's socket.
const Variable = "ASSIGNKIT_SENTINEL_FD"

// A Sentinel starts sentinel processes. Assign one to
// [consumer.Config.Sentinel]. The zero value is ready to use, and it is safe
// for concurrent use. Several consumers can share a Sentinel, and each gets its
// own process.
//
// The sentinel runs the same executable as the member and uses about 10 MB of
// memory. The two processes share a socket pair. The member sends its identity
// and connection settings over the socket. Passwords and keys are passed only
// this way.
//
// If the member crashes, is killed or runs out of memory, the socket closes.
// The sentinel then leaves the group for the member and exits. It reacts only
// to a closed socket: the group's own timeouts handle a process that is stopped
// or hung. On a graceful shutdown, the consumer tells the sentinel to exit.
//
// The sentinel runs in its own Unix session, with a minimal environment and
// none of the member's open files. It ignores signals such as SIGTERM and
// SIGINT. If it is killed with SIGKILL, the consumer starts another.
type Sentinel struct {
	// Roots holds the root certificates from the consumer's [sarama.Config]
	// (Net.TLS.Config.RootCAs), in PEM form. The field is needed because
	// certificates cannot be read back from an x509.CertPool. If RootCAs is
	// nil, leave Roots empty to use the system's roots.
	Roots []byte
}

var _ consumer.Sentinel = (*Sentinel)(nil)

// marker is the only command-line argument of a sentinel process. A program
// that does not call Main will probably reject it as an unknown flag.
const marker = "--assignkit-sentinel"

// hooked is true once the program has called Main.
var hooked atomic.Bool

// Main must be called at the beginning of main, before flags are parsed. In a
// normal process it returns immediately. If the process's only argument is
// --assignkit-sentinel, Main runs the sentinel and never returns. A sentinel
// without a socket to a member prints an error and exits.
func Main() {
	if len(os.Args) == 2 && os.Args[1] == marker {
		os.Exit(child())
	}
	if !hooked.Swap(true) {
		remember()
	}
}

// Check returns nil if a sentinel can guard a member that connects with conf.
// Otherwise it returns [ErrUnsupported], [ErrNotHooked], [ErrInit], [ErrRun] or
// a [*SettingsError].
func (s *Sentinel) Check(conf *sarama.Config) error {
	if !supported {
		return ErrUnsupported
	}
	if _, problems := sentinelproto.SettingsOf(conf, s.Roots); len(problems) > 0 {
		return &SettingsError{Fields: problems}
	}
	switch {
	case os.Getenv(Variable) != "":
		return checkOuter()
	case os.Getpid() == 1:
		return ErrInit
	case !hooked.Load():
		return ErrNotHooked
	}
	return nil
}

// Guard starts a sentinel process for m. Under assignctl run, it registers m
// with the parent process instead.
func (s *Sentinel) Guard(m consumer.Guarded) consumer.Guard {
	settings, _ := sentinelproto.SettingsOf(m.Sarama, s.Roots) // Check has rejected unsupported settings
	begin := startChild
	if os.Getenv(Variable) != "" {
		begin = askOuter
	}
	return newGuard(&m, settings, begin)
}
