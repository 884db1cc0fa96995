package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// listen starts a server that passes each connection to a function. The server
// stops when the test ends.
func listen(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, l, serve)
}

func serveOn(t *testing.T, l net.Listener, serve func(net.Conn)) string {
	var conns sync.WaitGroup
	conns.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			conns.Go(func() {
				defer conn.Close()
				serve(conn)
			})
		}
	})
	t.Cleanup(func() { l.Close(); conns.Wait() })
	return l.Addr().String()
}

// hang discards input until the client closes the connection, and never
// responds.
func hang(conn net.Conn) { io.Copy(io.Discard, conn) }

// say returns a connection handler that reads once, writes text and returns.
func say(text string) func(net.Conn) {
	return func(conn net.Conn) {
		conn.Read(make([]byte, 1024))
		io.WriteString(conn, text)
	}
}

func fake(t *testing.T, opts ...kfake.Opt) string {
	t.Helper()
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(1), kfake.SeedTopics(3, "orders")}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

func serverTLS(t *testing.T, p kafkatest.Pair) *tls.Config {
	t.Helper()
	cert, err := tls.LoadX509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}}
}

func pool(t *testing.T, a *kafkatest.Authority) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(a.File)
	if err != nil {
		t.Fatal(err)
	}
	p := x509.NewCertPool()
	p.AppendCertsFromPEM(text)
	return p
}

// Each kind of connection failure has an error that names the cause, the
// broker's address and the fix.
func TestDialErrors(t *testing.T) {
	t.Parallel()
	ca, other := kafkatest.NewAuthority(t), kafkatest.NewAuthority(t)
	good := serverTLS(t, ca.Issue(t, "broker", time.Time{}, "127.0.0.1"))
	mutual := good.Clone()
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, pool(t, ca)
	foreign := other.Issue(t, "client", time.Time{})
	users := []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right"),
		kfake.Superuser("SCRAM-SHA-256", "alice", "right"), kfake.Superuser("SCRAM-SHA-512", "alice", "right")}
	password, token := write(t, "password", "wr0ng-pw\n"), write(t, "token", "a.b.c\n")

	tests := map[string]struct {
		addr string
		args []string
		kind error
		says string
	}{
		"nobody there": {embeddedtest.Nobody(t), nil, ErrUnreachable, "cannot be reached: connection refused"},
		// The resolver rejects this name without asking a DNS server.
		"unknown host": {"no..such:9092", nil, ErrUnreachable, "cannot be resolved: "},
		"hangs": {listen(t, hang), nil, ErrSilent, "accepted the connection but " +
			"did not respond within TIMEOUT (--timeout); check that it is a Kafka broker; if it uses TLS, add --tls"},
		"hangs with TLS": {listen(t, hang), []string{"--tls"}, ErrSilent,
			"did not complete the TLS handshake within TIMEOUT"},
		"hangs after TLS": {tlsListen(t, good, hang), []string{"--tls-ca", ca.File}, ErrSilent,
			"did not respond within TIMEOUT (--timeout); check that it is a Kafka broker"},
		"HTTP": {listen(t, say("HTTP/1.1 400 Bad Request\r\n\r\n")), nil, ErrNotKafka,
			"is an HTTP server, not a Kafka broker"},
		"HTTP, with TLS": {listen(t, say("HTTP/1.0 400 Bad Request\r\n\r\n")), []string{"--tls"}, ErrNotKafka,
			"is an HTTP server"},
		"SSH": {listen(t, say("SSH-2.0-OpenSSH_9.6\r\n")), nil, ErrNotKafka,
			`is not a Kafka broker: it responded with "SSH-2.0-OpenSSH_9.6\r\n"`},
		"short garbage": {listen(t, say("no")), nil, ErrNotKafka, `it responded with "no"`},
		"size only": {listen(t, say("\x00\x00\x00\x08\x00\x00\x00\x01")), nil, ErrUnreachable,
			"closed the connection without a response"},
		"garbage inside": {listen(t, say("\x00\x00\x00\x06\x00\x00\x00\x01zz")), nil, ErrNotKafka,
			"is not a Kafka broker"},
		"SSH, with TLS": {listen(t, say("SSH-2.0-OpenSSH_9.6\r\n")), []string{"--tls"}, ErrNoTLS,
			"does not use TLS: remove --tls"},
		"closes": {listen(t, say("")), nil, ErrUnreachable, "closed the connection without a response"},
		"closes, TLS": {listen(t, say("")), []string{"--tls"}, ErrNoTLS,
			"closed the connection during the TLS handshake"},
		"needs TLS":      {fake(t, kfake.TLS(good)), nil, ErrWantsTLS, "expects TLS: add --tls"},
		"closes, is TLS": {quietTLS(t, good), nil, ErrWantsTLS, "expects TLS: add --tls"},
		"has no TLS": {plainOnly(t, hang), []string{"--tls"}, ErrNoTLS,
			"does not use TLS: remove --tls"},
		"unknown CA": {fake(t, kfake.TLS(good)), []string{"--tls"}, ErrCertificate,
			`signed by "CN=test authority", which is not a trusted CA: give the CA certificate with --tls-ca`},
		"another CA": {fake(t, kfake.TLS(good)), []string{"--tls-ca", other.File}, ErrCertificate,
			"which is not a trusted CA"},
		"another name": {
			fake(t, kfake.TLS(serverTLS(t, ca.Issue(t, "named", time.Time{}, "kafka.example")))),
			[]string{"--tls-ca", ca.File}, ErrCertificate, "has a certificate for kafka.example, not for 127.0.0.1; " +
				"if it is the right cluster, set that name with --tls-server-name",
		},
		"expired": {
			fake(t, kfake.TLS(serverTLS(t, ca.Issue(t, "old", time.Now().Add(-24*time.Hour), "127.0.0.1")))),
			[]string{"--tls-ca", ca.File}, ErrCertificate, `has an invalid certificate: "CN=old" expired at `,
		},
		"wants ours": {fake(t, kfake.TLS(mutual)), []string{"--tls-ca", ca.File}, ErrCertificate,
			"requires a client certificate"},
		"does not like it": {fake(t, kfake.TLS(mutual)), []string{"--tls-ca", ca.File, "--tls-cert", foreign.Cert,
			"--tls-key", foreign.Key}, ErrCertificate, "rejected the client certificate in " + foreign.Cert},
		"wants a login": {fake(t, users...), nil, ErrMechanism,
			"requires SASL authentication with PLAIN or SCRAM-SHA-256 or SCRAM-SHA-512: add --sasl"},
		"other mechanism": {fake(t, users...), []string{"--sasl", "OAUTHBEARER", "--sasl-token-file", token},
			ErrMechanism, "does not support the SASL mechanism OAUTHBEARER, only PLAIN, SCRAM-SHA-256, " +
				"SCRAM-SHA-512: choose one with --sasl"},
		"wants no login": {noLogin(t), []string{"--sasl", "PLAIN", "--sasl-user", "alice", "--sasl-password-file",
			password}, ErrMechanism, "does not use SASL on this port: remove --sasl"},
		"wrong PLAIN": {fake(t, users...), []string{"--sasl", "PLAIN", "--sasl-user", "alice",
			"--sasl-password-file", password}, ErrCredentials, `rejected SASL authentication of "alice" with PLAIN: `},
		"wrong SCRAM": {fake(t, users...),
			[]string{"--sasl", "SCRAM-SHA-512", "--sasl-user", "alice", "--sasl-password-file", password},
			ErrCredentials, `rejected SASL authentication of "alice" with SCRAM-SHA-512: `},
		"wrong SCRAM user": {fake(t, users...), []string{"--sasl", "SCRAM-SHA-256", "--sasl-user", "bob",
			"--sasl-password-file", password}, ErrCredentials, `rejected SASL authentication of "bob"`},
		"hangs at metadata": {silentMetadata(t), nil, ErrSilent,
			"did not respond within TIMEOUT"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			embeddedtest.WithTimeout(t, func(timeout time.Duration) error {
				args := append([]string{"--brokers", test.addr, "--timeout", timeout.String()}, test.args...)
				_, _, err := dial(t, t.Context(), args...)
				got, want := fmt.Sprint(err), strings.ReplaceAll(test.says, "TIMEOUT", timeout.String())
				if strings.Contains(got, "wr0ng-pw") {
					t.Errorf("there is the password in %v", err)
				}
				if errors.Is(err, context.Canceled) {
					t.Errorf("looks like an interrupt: %v", err)
				}
				named := strings.Contains(got, "the broker at "+test.addr)
				if !errors.Is(err, test.kind) || !strings.Contains(got, want) || !named {
					return fmt.Errorf("got %q, want %w with %q", got, test.kind, want)
				}
				return nil
			})
		})
	}
}

// tlsListen is like [listen], but serves TLS connections.
func tlsListen(t *testing.T, conf *tls.Config, serve func(net.Conn)) string {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", conf)
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, l, serve)
}

// quietTLS starts a TLS server that closes plain-text connections without
// sending an alert.
func quietTLS(t *testing.T, conf *tls.Config) string {
	return listen(t, func(conn net.Conn) {
		first := make([]byte, 1)
		if _, err := io.ReadFull(conn, first); err != nil || first[0] != 0x16 {
			return
		}
		tls.Server(&prefixed{conn, first}, conf).Handshake()
	})
}

// plainOnly starts a broker without TLS, and passes TLS connection attempts to
// onTLS. They must not reach kfake, which would read a ClientHello as a request
// size and allocate 369 MB.
func plainOnly(t *testing.T, onTLS func(net.Conn)) string {
	addr := fake(t)
	return listen(t, func(conn net.Conn) {
		first := make([]byte, 1)
		if _, err := io.ReadFull(conn, first); err != nil {
			return
		}
		if first[0] == 0x16 {
			onTLS(conn)
			return
		}
		broker, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			return
		}
		var responses sync.WaitGroup
		responses.Go(func() { io.Copy(conn, broker) })
		io.Copy(broker, &prefixed{conn, first})
		broker.Close()
		responses.Wait()
	})
}

type prefixed struct {
	net.Conn
	first []byte
}

func (p *prefixed) Read(b []byte) (int, error) {
	if len(p.first) > 0 {
		n := copy(b, p.first)
		p.first = p.first[n:]
		return n, nil
	}
	return p.Conn.Read(b)
}

// noLogin starts a broker that rejects SaslHandshake, as a listener without
// SASL does.
func noLogin(t *testing.T) string {
	return controlled(t, 17, func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		resp.ErrorCode = illegalState
		return resp, nil, true
	})
}

// A broker that has responded to ApiVersions has the right TLS settings, so a
// failed Metadata request points to SASL.
func TestMissingSASLIsNotBlamedOnTLS(t *testing.T) {
	hangsUp := controlled(t, kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		return nil, io.EOF, true
	})
	for name, addr := range map[string]string{
		"offers SASL": fake(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "secret")),
		"hangs up":    hangsUp,
		"is silent":   silentMetadata(t),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			embeddedtest.WithTimeout(t, func(timeout time.Duration) error {
				_, _, err := dial(t, t.Context(), "--brokers", addr, "--timeout", timeout.String())
				text := strings.ToLower(fmt.Sprint(err))
				if !strings.Contains(text, "add --sasl") || strings.Contains(text, "tls") {
					return fmt.Errorf("got %q, want advice on SASL and none on TLS", text)
				}
				return nil
			})
		})
	}
}

// silentMetadata starts a server that responds to ApiVersions and ignores all
// later requests.
func silentMetadata(t *testing.T) string {
	return listen(t, func(conn net.Conn) {
		head := make([]byte, 4)
		io.ReadFull(conn, head)
		body := make([]byte, int(head[3]))
		io.ReadFull(conn, body)
		conn.Write([]byte{0, 0, 0, 10, body[4], body[5], body[6], body[7], 0, 0, 0, 0, 0, 0})
		hang(conn)
	})
}

func controlled(t *testing.T, key int16, fn func(kmsg.Request) (kmsg.Response, error, bool)) string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	c.ControlKey(key, func(req kmsg.Request) (kmsg.Response, error, bool) { c.KeepControl(); return fn(req) })
	return c.ListenAddrs()[0]
}

func TestDial(t *testing.T) {
	ca := kafkatest.NewAuthority(t)
	pair := ca.Issue(t, "broker", time.Time{}, "127.0.0.1")
	client := ca.Issue(t, "client", time.Time{})
	mutual := serverTLS(t, pair)
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, pool(t, ca)
	named := serverTLS(t, ca.Issue(t, "named", time.Time{}, "kafka.example"))
	users := []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right"),
		kfake.Superuser("SCRAM-SHA-256", "alice", "right"), kfake.Superuser("SCRAM-SHA-512", "alice", "right")}
	password := write(t, "password", "right\n")
	login := func(mechanism string) []string {
		return []string{"--sasl", mechanism, "--sasl-user", "alice", "--sasl-password-file", password}
	}
	tests := map[string]struct {
		addr  string
		args  []string
		warns string
	}{
		"plain":       {fake(t), nil, ""},
		"2.4":         {fake(t, kfake.MaxVersions(kversion.V2_4_0())), nil, ""},
		"2.4, as 2.4": {fake(t, kfake.MaxVersions(kversion.V2_4_0())), []string{"--kafka-version", "2.4"}, ""},
		"4.0":         {fake(t, kfake.MaxVersions(kversion.V4_0_0())), nil, ""},
		"TLS":         {fake(t, kfake.TLS(serverTLS(t, pair))), []string{"--tls-ca", ca.File}, ""},
		"mTLS": {fake(t, kfake.TLS(mutual)),
			[]string{"--tls-ca", ca.File, "--tls-cert", client.Cert, "--tls-key", client.Key}, ""},
		"another name": {fake(t, kfake.TLS(named)), []string{"--tls-ca", ca.File, "--tls-server-name", "kafka.example"},
			""},
		"any certificate": {fake(t, kfake.TLS(named)), []string{"--tls-insecure"}, "assignctl: warning: " +
			"--tls-insecure accepts any certificate; an attacker on the network can read and change all traffic, " +
			"including credentials\n"},
		"PLAIN": {fake(t, users...), login("plain"),
			"assignctl: warning: PLAIN without --tls sends the credentials unencrypted\n"},
		"PLAIN, TLS": {fake(t, append(users, kfake.TLS(serverTLS(t, pair)))...),
			append(login("PLAIN"), "--tls-ca", ca.File), ""},
		"SCRAM-SHA-256":     {fake(t, users...), login("SCRAM-SHA-256"), ""},
		"SCRAM-SHA-512":     {fake(t, users...), login("SCRAM-SHA-512"), ""},
		"one of three dead": {embeddedtest.Nobody(t) + "," + fake(t) + "," + embeddedtest.Nobody(t), nil, ""},
		"the first hangs":   {listen(t, hang) + "," + fake(t), nil, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, warnings, err := dial(t, t.Context(), append([]string{"--brokers", test.addr}, test.args...)...)
			if err != nil {
				t.Fatal(err)
			}
			if warnings != test.warns {
				t.Errorf("warns %q", warnings)
			}
			partitions, err := c.Partitions("orders")
			if err != nil || len(partitions) != 3 {
				t.Errorf("partitions %v, %v", partitions, err)
			}
			admin, err := sarama.NewClusterAdminFromClient(c)
			if err != nil {
				t.Fatal(err)
			}
			if groups, err := admin.ListConsumerGroups(); err != nil || len(groups) != 0 {
				t.Errorf("groups %v, %v", groups, err)
			}
			if strings.Join(c.Addrs(), ",") != test.addr || c.Config().ClientID != "assignctl" {
				t.Errorf("addresses %v, client id %s", c.Addrs(), c.Config().ClientID)
			}
			if err := c.Close(); err != nil {
				t.Error(err)
			}
			if err := c.Close(); !errors.Is(err, sarama.ErrClosedClient) {
				t.Errorf("closed twice: %v", err)
			}
		})
	}
}

func TestDialEmbedded(t *testing.T) {
	t.Parallel()
	c, _, err := dial(t, t.Context(), "--brokers", "embedded")
	if err != nil {
		t.Fatal(err)
	}
	admin, err := sarama.NewClusterAdminFromClient(c)
	if err != nil {
		t.Fatal(err)
	}
	groups, err := admin.ListConsumerGroups()
	if err != nil || len(groups) != 3 {
		t.Errorf("groups %v, %v", groups, err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

// If all brokers fail, the error lists each broker and its cause, in the order
// of --brokers.
func TestDialNoneOfSeveral(t *testing.T) {
	t.Parallel()
	first, second, third := embeddedtest.Nobody(t), listen(t, say("HTTP/1.1 400\r\n")), listen(t, hang)
	embeddedtest.WithTimeout(t, func(timeout time.Duration) error {
		_, _, err := dial(t, t.Context(), "--brokers", first+","+second+","+third, "--timeout", timeout.String())
		var e *Error
		if !errors.As(err, &e) || !errors.Is(err, ErrUnreachable) || !errors.Is(err, ErrNotKafka) ||
			!errors.Is(err, ErrSilent) {
			return fmt.Errorf("not all causes are in %w", err)
		}
		lines := strings.Split(err.Error(), "\n")
		if len(lines) != 4 || lines[0] != "cannot connect to any of the 3 brokers:" ||
			!strings.Contains(lines[1], first) || !strings.Contains(lines[2], second) ||
			!strings.Contains(lines[3], third) {
			return err
		}
		return nil
	})
}

// Credentials that one broker rejects are not tried on the other brokers.
func TestDialRefusedOnce(t *testing.T) {
	t.Parallel()
	password := write(t, "password", "wrong")
	users := []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right")}
	_, _, err := dial(t, t.Context(), "--brokers", fake(t, users...)+","+listen(t, hang),
		"--sasl", "PLAIN", "--sasl-user", "alice", "--sasl-password-file", password)
	if !errors.Is(err, ErrCredentials) || errors.Is(err, ErrSilent) {
		t.Error(err)
	}
}

// Dial returns when its context ends, at any stage of connecting.
func TestDialCancel(t *testing.T) {
	t.Parallel()
	ca := kafkatest.NewAuthority(t)
	for name, args := range map[string][]string{
		"answer":    {"--brokers", listen(t, hang)},
		"handshake": {"--brokers", listen(t, hang), "--tls-ca", ca.File},
		"metadata":  {"--brokers", silentMetadata(t)},
		"several":   {"--brokers", listen(t, hang) + "," + listen(t, hang) + "," + embeddedtest.Nobody(t)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*time.Millisecond, cancel)
			_, _, err := dial(t, ctx, append(args, "--timeout", "1m")...)
			if !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, _, err := dial(t, ctx, "--brokers", listen(t, hang),
		"--timeout", "1m"); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}
