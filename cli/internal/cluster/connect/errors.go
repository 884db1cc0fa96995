package connect

import (
	"errors"
	"fmt"
	"strings"
)

// The kinds of [*Error], for errors.Is.
var (
	// ErrUnreachable means that the host is unknown or has no route, or that
	// the connection was refused or closed at once.
	ErrUnreachable = errors.New("no broker can be reached")
	ErrSilent      = errors.New("a broker does not respond")     // the timeout expired
	ErrNotKafka    = errors.New("not a Kafka broker")            // another kind of server responded
	ErrWantsTLS    = errors.New("a broker expects TLS")          // the client used plain text
	ErrNoTLS       = errors.New("a broker does not use TLS")     // the client used TLS
	ErrCertificate = errors.New("a certificate is not accepted") // either side rejected the other's certificate
	ErrMechanism   = errors.New("SASL mechanism mismatch")       // the mechanisms differ, or only one side uses SASL
	ErrCredentials = errors.New("SASL authentication failed")    // wrong user, password or token
	ErrDenied      = errors.New("an ACL is missing")             // authenticated, but not authorized
)

// An Error describes a broker's failure and suggests a fix.
type Error struct {
	Addr  string // the broker's address; "" if the error concerns the whole cluster
	Kind  error  // one of the errors above
	Text  string // the whole message, including the address
	Cause error  // the underlying error, or nil
}

func (e *Error) Error() string { return e.Text }

// Unwrap returns Kind and Cause.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// broker returns an [*Error] about one broker. Its message is "the broker at
// ADDR" followed by the formatted text.
func broker(addr string, kind, cause error, format string, args ...any) *Error {
	return &Error{Addr: addr, Kind: kind, Cause: cause,
		Text: "the broker at " + addr + " " + fmt.Sprintf(format, args...)}
}

// allFailed combines the errors of all addresses, in order.
func allFailed(errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	var text strings.Builder
	fmt.Fprintf(&text, "cannot connect to any of the %d brokers:", len(errs))
	for _, err := range errs {
		fmt.Fprintf(&text, "\n  %v", err)
	}
	return &Error{Kind: ErrUnreachable, Cause: errors.Join(errs...), Text: text.String()}
}
