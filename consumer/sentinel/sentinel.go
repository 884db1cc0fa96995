package sentinel

import (
	"os"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// Variable names the environment variable by which a program finds the sentinel that has started it: the number of a descriptor.
const Variable = "ASSIGNKIT_SENTINEL_FD"

// A Sentinel is for [consumer.Config.Sentinel]. The zero value is ready. It may serve any number of consumers, each of which gets a process of its
// own, and is safe for concurrent use.
type Sentinel struct {
	// Roots are the certificates in Net.TLS.Config.RootCAs of the consumer's [sarama.Config], in PEM, as a pool does not tell them. They are not needed
	// where RootCAs is nil: the system's are used then.
	Roots []byte
}

var _ consumer.Sentinel = (*Sentinel)(nil)

// marker is the only argument of a process that is a sentinel. A program that does not know it is likely to refuse it.
const marker = "--assignkit-sentinel"

// hooked is set by Main.
var hooked atomic.Bool

// Main is to be called first thing in main, before flags are parsed. In a process that was started to be a sentinel it is all of main, and
// does not return; in others it does at once. A process is one if [marker] is its only argument; without a socket to a member it says so and
// exits.
func Main() {
	if len(os.Args) == 2 && os.Args[1] == marker {
		os.Exit(child())
	}
	if !hooked.Swap(true) {
		remember()
	}
}

// Check says whether there can be a sentinel for a member that connects as conf says: [ErrUnsupported], [ErrNotHooked], [ErrInit],
// [ErrRun] or a [*SettingsError].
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

// Guard starts a sentinel for a member, or asks the one that has started this process.
func (s *Sentinel) Guard(m consumer.Guarded) consumer.Guard {
	settings, _ := sentinelproto.SettingsOf(m.Sarama, s.Roots) // what cannot be told was refused
	begin := startChild
	if os.Getenv(Variable) != "" {
		begin = askOuter
	}
	return newGuard(&m, settings, begin)
}
