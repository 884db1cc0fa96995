package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// headStart is how long a connection attempt runs before the next address is
// tried in parallel.
const headStart = 250 * time.Millisecond

// Dial connects to the cluster that the flags, environment and profile name. It
// returns when one broker is usable, all have failed, the timeout expires or
// ctx ends. After Dial returns, ctx does not affect the client.
//
// Dial returns a usage error for conflicting flags, and an [*Error] if a broker
// fails. It writes warnings to warn, which may be nil.
func (o *Options) Dial(ctx context.Context, warn io.Writer) (*Client, error) {
	t, err := o.resolve(warn)
	if err != nil {
		return nil, err
	}
	if t.embedded() {
		return t.dialEmbedded(ctx)
	}
	secured, err := t.tlsConfig()
	if err != nil {
		return nil, err
	}
	return t.race(ctx, secured)
}

func (t *target) dialEmbedded(ctx context.Context) (*Client, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	cluster, err := embedded.StartSample(ctx)
	if err != nil {
		return nil, fmt.Errorf("starting the embedded cluster: %w", err)
	}
	c := &Client{target: t, gate: t.newGate(), addr: cluster.Addrs()[0], cluster: cluster}
	c.Client, err = sarama.NewClient(cluster.Addrs(), t.config(nil, c.gate))
	if err != nil {
		c.gate.Shut(err)
		cluster.Close()
		return nil, fmt.Errorf("connecting to the embedded cluster: %w", err)
	}
	return c, nil
}

// outcome is the result of connecting to one address.
type outcome struct {
	number int
	client *Client
	err    error
}

// race returns a client for the first usable address. Each connection attempt
// starts when the previous attempt has failed or has run for [headStart]. All
// attempts have ended when the method returns.
func (t *target) race(ctx context.Context, secured *tls.Config) (*Client, error) {
	until := time.Now().Add(t.timeout)
	attempts, cancel := context.WithDeadlineCause(ctx, until, errTimeout)
	defer cancel()

	outcomes := make(chan outcome)
	errs := make([]error, len(t.brokers))
	var winner *Client
	next := time.NewTimer(0)
	defer next.Stop()

	// Keep receiving until every started attempt has reported, even after one
	// has won, so that no goroutine or client leaks.
	started, running := 0, 0
	for started < len(t.brokers) && winner == nil && attempts.Err() == nil || running > 0 {
		select {
		case <-next.C:
			if started == len(t.brokers) || attempts.Err() != nil {
				continue
			}
			go func(i int) {
				client, err := t.attempt(attempts, until, secured, t.brokers[i])
				outcomes <- outcome{i, client, err}
			}(started)
			started++
			running++
			next.Reset(headStart)
		case done := <-outcomes:
			running--
			errs[done.number] = done.err
			switch {
			case done.client != nil && winner == nil:
				winner = done.client
				cancel()
			case done.client != nil:
				_ = done.client.Close() // another attempt has already won
			case errors.Is(done.err, ErrCredentials):
				cancel() // retrying bad credentials could lock the account
			default:
				next.Reset(0)
			}
		}
	}

	switch {
	case winner != nil:
		return winner, nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("connecting to %s: %w", strings.Join(t.brokers, ", "), ctx.Err())
	}

	// Rejected credentials cancelled the other attempts, whose errors would
	// only distract.
	for _, err := range errs {
		if errors.Is(err, ErrCredentials) {
			return nil, err
		}
	}

	for i, err := range errs {
		if err == nil { // the timeout expired before this attempt
			errs[i] = broker(t.brokers[i], ErrSilent, nil, "was not tried: the timeout of %s (--timeout) had expired",
				t.timeout)
		}
	}
	return nil, allFailed(errs)
}

// attempt connects to one broker. It fails when ctx ends or the deadline
// passes, and then leaves no connection open.
func (t *target) attempt(ctx context.Context, until time.Time, secured *tls.Config, addr string) (*Client, error) {
	g := t.newGate()
	stop := context.AfterFunc(ctx, func() { g.Shut(context.Cause(ctx)) })
	client, err := t.connect(ctx, until, secured, g, addr)
	if err != nil {
		stop()
		g.Shut(err)
		return nil, err
	}
	if !stop() { // ctx has ended, so the connections are being closed
		_ = client.Close()
		return nil, broker(addr, ErrSilent, context.Cause(ctx), "did not respond within %s (--timeout)", t.timeout)
	}
	return client, nil
}

func (t *target) connect(
	ctx context.Context, until time.Time, secured *tls.Config, g *gate, addr string,
) (*Client, error) {
	p := &prober{target: t, secured: secured, gate: g, addr: addr, until: until, done: ctx.Done()}
	if err := p.probe(); err != nil {
		return nil, err
	}
	c := &Client{target: t, gate: g, addr: addr}
	var err error
	c.Client, err = conn.NewClient([]string{addr}, t.config(secured, g))
	if err != nil {
		return nil, p.explainClient(err)
	}
	return c, nil
}

// explainClient explains an error from Sarama that occurred although the
// initial connection test had succeeded.
func (p *prober) explainClient(err error) error {
	if p.late(err) {
		return p.silent(err, "did not respond within %s (--timeout)")
	}
	return broker(p.addr, ErrUnreachable, err, "cannot be used: %s", reason(err))
}

// reason extracts the cause from Sarama's generic errors.
func reason(err error) string {
	for _, general := range []error{sarama.ErrOutOfBrokers, sarama.ErrSASLAuthenticationFailed} {
		if errors.Is(err, general) {
			if inner := errors.Unwrap(err); inner != nil {
				return reason(inner)
			}
		}
	}
	if closed(err) {
		return "the connection was closed"
	}
	return strings.TrimPrefix(err.Error(), "kafka: ")
}

// Config checks the settings as [Options.Dial] does, but does not connect. It
// returns the addresses and the configuration, so that the caller can open its
// own connections.
func (o *Options) Config(warn io.Writer) ([]string, *sarama.Config, error) {
	t, err := o.resolve(warn)
	if err != nil {
		return nil, nil, err
	}
	if t.embedded() {
		return nil, nil, cmdutil.Usage("this command does not support --brokers %s", Embedded)
	}
	secured, err := t.tlsConfig()
	if err != nil {
		return nil, nil, err
	}
	return t.brokers, t.config(secured, t.newGate()), nil
}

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
