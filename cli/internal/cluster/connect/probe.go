package connect

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A prober tests the connection to a broker before Sarama connects. Sarama
// often reports only a closed connection, so the prober inspects the bytes that
// the server sends. The prober sends no secret until its last step,
// authentication. It closes all its connections.
type prober struct {
	target  *target
	secured *tls.Config // nil without TLS
	gate    *gate
	addr    string
	until   time.Time       // the deadline
	done    <-chan struct{} // closed when the connection attempt is cancelled
}

// Error codes of a SaslHandshake response.
const (
	unsupportedMechanism = 33
	illegalState         = 34 // the listener does not use SASL
)

// probe checks that the broker is reachable and accepts the TLS and SASL
// settings.
func (p *prober) probe() error {
	conn, err := p.open(p.secured)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // no data can be lost
	if _, err := ask(conn, versions(), 1); err != nil {
		return p.explainAnswer(err)
	}
	if p.target.mechanism == "" {
		if _, err := ask(conn, anyTopics(), 2); err != nil {
			return p.explainNoLogin(err)
		}
		return nil
	}
	resp, err := ask(conn, handshake(p.target.mechanism), 2)
	if err != nil {
		return p.explainAnswer(err)
	}
	switch shake := resp.(*kmsg.SASLHandshakeResponse); shake.ErrorCode {
	case unsupportedMechanism:
		return broker(p.addr, ErrMechanism, nil, "does not support the SASL mechanism %s, only %s: %s",
			p.target.mechanism,
			strings.Join(shake.SupportedMechanisms, ", "),
			advice(p.target.saslFile, "choose one with --sasl", "sasl.mechanism"))
	case illegalState:
		return broker(p.addr, ErrMechanism, nil, "does not use SASL on this port: %s",
			advice(p.target.saslFile, "remove --sasl", protocolSetting(p.secured != nil, false)))
	}
	return p.login()
}

// login authenticates exactly once, so that the broker counts only one failure.
func (p *prober) login() error {
	connection := sarama.NewBroker(p.addr)
	config := p.target.config(p.secured, p.gate)
	tokens := &expiryRecorder{AccessTokenProvider: config.Net.SASL.TokenProvider}
	config.Net.SASL.TokenProvider = tokens // only the OAUTHBEARER mechanism uses the token provider
	if err := connection.Open(config); err != nil {
		return fmt.Errorf("configuring a connection: %w", err)
	}

	result := make(chan error, 1)
	go func() {
		_, err := connection.Connected() // waits for the login
		_ = connection.Close()           // no request is pending
		result <- err
	}()
	var err error
	select {
	case err = <-result:
	// Stop waiting on cancellation. Closing the broker connections would not
	// interrupt a request to a token endpoint or a Kerberos KDC.
	case <-p.done:
		err = errTimeout
	}

	// Rule out other causes before blaming the credentials, because
	// ErrCredentials also cancels the attempts on the other brokers.
	var token *tokenError
	var dial *dialError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &token):
		return token
	case errors.As(err, &dial):
		return p.explainDial(err)
	case p.late(err):
		return p.silent(err, "did not complete SASL authentication within %s (--timeout)")
	case p.target.mechanism == sarama.SASLTypeGSSAPI: // the KDC may have failed, not the broker
		return broker(p.addr, ErrCredentials, err,
			"requires Kerberos authentication, which failed: %s; check sasl.jaas.config, krb5.conf and the KDC",
			reason(err))
	}

	hint := "check --sasl-user and the password"
	if p.target.mechanism == oauthBearer && p.target.tokenFile != "" {
		hint = "check the token in " + p.target.tokenFile
	} else if p.target.fileLogin() {
		hint = "check the sasl.* settings of --command-config"
	}
	if expiry := tokens.expiry.Load(); expiry > 0 && expiry <= time.Now().Unix() {
		hint = "the token expired at " + time.Unix(expiry, 0).UTC().Format(time.RFC3339) + "; " + hint
	}

	ofUser := ""
	if p.target.user != "" {
		ofUser = fmt.Sprintf(" of %q", p.target.user)
	}
	return broker(p.addr, ErrCredentials, err, "rejected SASL authentication%s with %s: %s; %s",
		ofUser, p.target.mechanism, reason(err), hint)
}

// open connects to the broker, and performs a TLS handshake unless the TLS
// configuration is nil.
func (p *prober) open(secured *tls.Config) (net.Conn, error) {
	conn, err := p.gate.Dial("tcp", p.addr)
	if err != nil {
		return nil, p.explainDial(err)
	}
	if err := conn.SetDeadline(p.until); err != nil {
		_ = conn.Close()
		return nil, p.explainDial(err)
	}
	if secured == nil {
		return conn, nil
	}
	secured = secured.Clone()
	if secured.ServerName == "" {
		secured.ServerName, _, _ = net.SplitHostPort(p.addr) // addresses were checked
	}
	over := tls.Client(conn, secured)
	if err := p.shakeHands(conn, over); err != nil {
		_ = conn.Close()
		return nil, p.explainTLS(err)
	}
	return over, nil
}

// shakeHands performs the TLS handshake. A plain-text broker may read the
// handshake's first bytes as a request size and wait for more. So after half of
// the remaining timeout, shakeHands also tries a plain-text request.
func (p *prober) shakeHands(conn net.Conn, over *tls.Conn) error {
	var plain error
	asked := make(chan struct{})
	ask := time.AfterFunc(time.Until(p.until)/2, func() {
		defer close(asked)
		if p.speaksPlain() {
			plain = errPlain
			_ = conn.Close() // ends the handshake
		}
	})
	err := over.Handshake()
	if !ask.Stop() {
		<-asked
	}
	if plain != nil {
		return plain
	}
	return err
}

var errPlain = errors.New("the broker responds without TLS")

func (p *prober) explainDial(err error) error {
	if p.late(err) {
		return p.silent(err, "did not accept the connection within %s (--timeout); check the address and any firewall")
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return broker(p.addr, ErrUnreachable, err, "cannot be resolved: %s; check the host name", bare(err))
	}
	return broker(p.addr, ErrUnreachable, err,
		"cannot be reached: %s; check the address and that the broker is running", bare(err))
}

// explainAnswer explains a missing or invalid response to the first request.
func (p *prober) explainAnswer(err error) error {
	var other *notKafkaError
	switch {
	case p.late(err):
		return p.silent(err, "accepted the connection but did not respond within %s (--timeout); check that it is a "+
			"Kafka broker%s", p.perhapsTLS())
	case errors.As(err, &other) && other.tls():
		return broker(p.addr, ErrWantsTLS, err, "expects TLS: %s", p.target.switchTLS("add --tls"))
	case errors.As(err, &other):
		return p.notKafka(other.first)
	case closed(err) && p.secured == nil && p.speaksTLS():
		return broker(p.addr, ErrWantsTLS, err, "expects TLS: %s", p.target.switchTLS("add --tls"))
	case p.secured != nil && alertOf(err) != 0:
		return p.explainTLS(err) // TLS 1.3 rejects a client certificate after the handshake
	case closed(err) && p.explainExpiry(err) != nil:
		return p.explainExpiry(err)
	case closed(err):
		return broker(p.addr, ErrUnreachable, err,
			"closed the connection without a response; check that the port belongs to a Kafka broker")
	}
	return broker(p.addr, ErrUnreachable, err, "cannot be used: %s", bare(err))
}

// explainNoLogin explains a failed Metadata request on a connection without
// SASL. The broker has already responded to ApiVersions, so the TLS settings
// are right and must not be blamed.
func (p *prober) explainNoLogin(err error) error {
	fix := advice(p.target.saslFile, "add --sasl", protocolSetting(p.secured != nil, true)+" and sasl.*")
	if p.late(err) {
		return p.silent(err, "did not respond within %s (--timeout) to a Metadata request; if it requires SASL, %s",
			fix)
	}
	if !closed(err) {
		return broker(p.addr, ErrUnreachable, err, "failed a Metadata request: %s", bare(err))
	}
	conn, dialled := p.open(p.secured)
	if dialled != nil {
		return dialled
	}
	defer func() { _ = conn.Close() }() // no data can be lost
	if resp, asked := ask(conn, handshake(""), 1); asked == nil {
		if offered := resp.(*kmsg.SASLHandshakeResponse).SupportedMechanisms; len(offered) > 0 {
			return broker(p.addr, ErrMechanism, err, "requires SASL authentication with %s: %s",
				strings.Join(offered, " or "), fix)
		}
	}
	return broker(p.addr, ErrUnreachable, err,
		"closed the connection on a Metadata request; it probably requires SASL: %s", fix)
}

func (p *prober) notKafka(first []byte) error {
	if strings.HasPrefix(string(first), "HTTP/") {
		return broker(p.addr, ErrNotKafka, nil, "is an HTTP server, not a Kafka broker; check the port")
	}
	return broker(p.addr, ErrNotKafka, nil, "is not a Kafka broker: it responded with %q; check the port", first)
}

// late reports whether the deadline caused err, either directly or by closing
// the connection.
func (p *prober) late(err error) bool {
	return silent(err) || errors.Is(p.gate.Cause(), errTimeout)
}

// silent returns an [ErrSilent]. text is a format string whose first verb gets
// the timeout; the other verbs get args.
func (p *prober) silent(cause error, text string, args ...any) error {
	return broker(p.addr, ErrSilent, cause, text, append([]any{p.target.timeout}, args...)...)
}

func (p *prober) perhapsTLS() string {
	if p.secured != nil {
		return ""
	}
	return "; if it uses TLS, " + p.target.switchTLS("add --tls")
}

// speaksTLS tries a handshake without verifying the certificate. It sends no
// data.
func (p *prober) speaksTLS() bool {
	conn, err := p.gate.Dial("tcp", p.addr)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // nothing was written
	_ = conn.SetDeadline(p.until)
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}).Handshake()
	return err == nil || alertOf(err) != 0
}

// speaksPlain tries an ApiVersions request without TLS.
func (p *prober) speaksPlain() bool {
	conn, err := p.gate.Dial("tcp", p.addr)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // no data can be lost
	_ = conn.SetDeadline(p.until)
	_, err = ask(conn, versions(), 1)
	return err == nil
}

// errTimeout is the cause with which connections are closed when --timeout
// expires.
var errTimeout = errors.New("timeout")

// silent reports whether err is a timeout.
func silent(err error) bool {
	var n net.Error
	return errors.Is(err, errTimeout) || errors.As(err, &n) && n.Timeout()
}

// hungUp lists the errors of a connection that the peer closed. The last two
// occur only on Windows.
var hungUp = []error{
	io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, syscall.Errno(10053), syscall.Errno(10054),
}

// closed reports whether err means that the other side closed the connection.
func closed(err error) bool {
	return slices.ContainsFunc(hungUp, func(target error) bool { return errors.Is(err, target) })
}

// bare returns the innermost message of a network error, without addresses.
func bare(err error) string {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return dns.Err
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err.Error()
	}
	return err.Error()
}

// maxAnswer limits the size of a probe's response. A larger response cannot
// come from a Kafka broker.
const maxAnswer = 16 << 20

// notKafkaError holds the first bytes of a response that is not Kafka's.
type notKafkaError struct{ first []byte }

func (e *notKafkaError) Error() string { return fmt.Sprintf("responded with %q", e.first) }

// tls reports whether the bytes are a TLS alert or handshake.
func (e *notKafkaError) tls() bool {
	return len(e.first) >= 2 && (e.first[0] == 0x15 || e.first[0] == 0x16) && e.first[1] == 3
}

// ask sends one request and returns the response. The caller sets deadlines.
func ask(conn net.Conn, req kmsg.Request, number int32) (kmsg.Response, error) {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(ClientID))
	if _, err := conn.Write(formatter.AppendRequest(nil, req, number)); err != nil {
		return nil, err
	}
	var head [8]byte // size and correlation id
	if n, err := io.ReadFull(conn, head[:]); err != nil {
		if n > 0 {
			return nil, &notKafkaError{head[:n]}
		}
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size < 4 || size > maxAnswer || int32(binary.BigEndian.Uint32(head[4:])) != number {
		return nil, &notKafkaError{append(head[:], more(conn)...)}
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(body); err != nil {
		return nil, &notKafkaError{append(head[:], body[:min(len(body), 16)]...)}
	}
	return resp, nil
}

// more returns a few more received bytes, for an error message.
func more(conn net.Conn) []byte {
	buf := make([]byte, 24)
	n, _ := conn.Read(buf)
	return buf[:n]
}

// versions returns an ApiVersions request, which needs no authentication.
func versions() kmsg.Request { return kmsg.NewPtrApiVersionsRequest() }

// anyTopics returns an empty Metadata request, which needs authentication.
func anyTopics() kmsg.Request {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 1
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

// handshake returns a SaslHandshake request. A broker that rejects the
// mechanism lists those that it supports.
func handshake(mechanism string) kmsg.Request {
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version = 1
	req.Mechanism = mechanism
	return req
}
