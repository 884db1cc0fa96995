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
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// listen starts a server that passes each connection to a function. The server
// stops when the test ends.
func listen(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	return serveOn(t, embeddedtest.Listen(t), serve)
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
	return startFake(t, append(slices.Clip(opts), kfake.SeedTopics(3, "orders"))...).ListenAddrs()[0]
}

func startFake(t *testing.T, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	o := embeddedtest.OnNetwork(t, embedded.Options{Fake: append(opts, kfake.NumBrokers(1))})
	if o.Listen != nil {
		o.Fake = append(o.Fake, kfake.ListenFn(o.Listen))
	}
	c, err := kfake.NewCluster(o.Fake...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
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
	embeddedtest.Virtual(t, func(t *testing.T) {
		for name, failure := range dialFailures(t) {
			began := time.Now()
			failure.check(t, name)
			if took := time.Since(began); errors.Is(failure.kind, ErrSilent) != (took == 30*time.Second) {
				t.Errorf("%s: failed after %v", name, took)
			}
		}
	})
}

// The operating system has errors of its own, such as a connection reset.
func TestDialErrorsOverTCP(t *testing.T) {
	t.Parallel()
	failures := dialFailures(t)
	// The resolver rejects this name without asking a DNS server.
	failures["unknown host"] = dialFailure{"no..such:9092", nil, ErrUnreachable, "cannot be resolved: "}
	for name, failure := range failures {
		needsTimeout := errors.Is(failure.kind, ErrSilent) || name == "has no TLS"
		if !needsTimeout {
			failure.check(t, name)
		}
	}
}

type dialFailure struct {
	addr string
	args []string
	kind error
	says string
}

func (f dialFailure) check(t *testing.T, name string) {
	t.Helper()
	_, _, err := dial(t, t.Context(), append([]string{"--brokers", f.addr, "--timeout", "30s"}, f.args...)...)
	got := fmt.Sprint(err)
	if strings.Contains(got, "wr0ng-pw") {
		t.Errorf("%s: there is the password in %v", name, err)
	}
	if errors.Is(err, context.Canceled) {
		t.Errorf("%s: looks like an interrupt: %v", name, err)
	}
	if !errors.Is(err, f.kind) || !strings.Contains(got, f.says) || !strings.Contains(got, "the broker at "+f.addr) {
		t.Errorf("%s: got %q, want %v with %q", name, got, f.kind, f.says)
	}
}

// dialFailures starts a server for each way in which connecting fails.
func dialFailures(t *testing.T) map[string]dialFailure {
	ca, other := kafkatest.NewAuthority(t), kafkatest.NewAuthority(t)
	good := serverTLS(t, ca.Issue(t, "broker", time.Time{}, embeddedtest.Host(t)))
	mutual := good.Clone()
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, pool(t, ca)
	foreign := other.Issue(t, "client", time.Time{})
	users := []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right"),
		kfake.Superuser("SCRAM-SHA-256", "alice", "right"), kfake.Superuser("SCRAM-SHA-512", "alice", "right")}
	password, token := write(t, "password", "wr0ng-pw\n"), write(t, "token", "a.b.c\n")

	return map[string]dialFailure{
		"nobody there": {embeddedtest.Nobody(t), nil, ErrUnreachable, "cannot be reached: connection refused"},
		"hangs": {listen(t, hang), nil, ErrSilent, "accepted the connection but " +
			"did not respond within 30s (--timeout); check that it is a Kafka broker; if it uses TLS, add --tls"},
		"hangs with TLS": {listen(t, hang), []string{"--tls"}, ErrSilent,
			"did not complete the TLS handshake within 30s"},
		"hangs after TLS": {tlsListen(t, good, hang), []string{"--tls-ca", ca.File}, ErrSilent,
			"did not respond within 30s (--timeout); check that it is a Kafka broker"},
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
			[]string{"--tls-ca", ca.File}, ErrCertificate, "has a certificate for kafka.example, not for " +
				embeddedtest.Host(t) + "; if it is the right cluster, set that name with --tls-server-name",
		},
		"expired": {
			fake(t, kfake.TLS(serverTLS(t, ca.Issue(t, "old", time.Now().Add(-24*time.Hour), embeddedtest.Host(t))))),
			[]string{"--tls-ca", ca.File}, ErrCertificate, `has an invalid certificate: "CN=old" expired at `,
		},
		"wants ours": {fake(t, kfake.TLS(mutual)), []string{"--tls-ca", ca.File}, ErrCertificate,
			"requires a client certificate"},
		"does not like it": {fake(t, kfake.TLS(mutual)), []string{"--tls-ca", ca.File, "--tls-cert", foreign.Cert,
			"--tls-key", foreign.Key}, ErrCertificate, "rejected the client certificate in " + foreign.Cert},
		"wants a login": {fake(t, users...), nil, ErrMechanism,
			"requires SASL authentication with PLAIN or SCRAM-SHA-256 or SCRAM-SHA-512: add --sasl"},
		"other mechanism": {fake(t, users...),
			[]string{"--tls=false", "--sasl", "OAUTHBEARER", "--sasl-token-file", token},
			ErrMechanism, "does not support the SASL mechanism OAUTHBEARER, only PLAIN, SCRAM-SHA-256, " +
				"SCRAM-SHA-512: choose one with --sasl"},
		"wants no login": {noLogin(t), []string{"--tls=false",
			"--sasl", "PLAIN", "--sasl-user", "alice", "--sasl-password-file",
			password}, ErrMechanism, "does not use SASL on this port: remove --sasl"},
		"wrong PLAIN": {fake(t, users...), []string{"--tls=false",
			"--sasl", "PLAIN", "--sasl-user", "alice",
			"--sasl-password-file", password}, ErrCredentials, `rejected SASL authentication of "alice" with PLAIN: `},
		"wrong SCRAM": {fake(t, users...),
			[]string{"--sasl", "SCRAM-SHA-512", "--sasl-user", "alice", "--sasl-password-file", password},
			ErrCredentials, `rejected SASL authentication of "alice" with SCRAM-SHA-512: `},
		"wrong SCRAM user": {fake(t, users...), []string{"--sasl", "SCRAM-SHA-256", "--sasl-user", "bob",
			"--sasl-password-file", password}, ErrCredentials, `rejected SASL authentication of "bob"`},
		"hangs at metadata": {silentMetadata(t), nil, ErrSilent,
			"did not respond within 30s"},
	}
}

// tlsListen is like [listen], but serves TLS connections.
func tlsListen(t *testing.T, conf *tls.Config, serve func(net.Conn)) string {
	t.Helper()
	return serveOn(t, tls.NewListener(embeddedtest.Listen(t), conf), serve)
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
		broker, err := embeddedtest.Dialer{}.Dial("tcp", addr)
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
	embeddedtest.Virtual(t, func(t *testing.T) {
		hangsUp := controlled(t, kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			return nil, io.EOF, true
		})
		for name, addr := range map[string]string{
			"offers SASL": fake(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "secret")),
			"hangs up":    hangsUp,
			"is silent":   silentMetadata(t),
		} {
			t.Log(name)
			const timeout = time.Second
			_, _, err := dial(t, t.Context(), "--brokers", addr, "--timeout", timeout.String())
			text := strings.ToLower(fmt.Sprint(err))
			if !strings.Contains(text, "add --sasl") || strings.Contains(text, "tls") {
				t.Fatalf("got %q, want advice on SASL and none on TLS", text)
			}
		}
	})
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
	c := startFake(t)
	c.ControlKey(key, func(req kmsg.Request) (kmsg.Response, error, bool) { c.KeepControl(); return fn(req) })
	return c.ListenAddrs()[0]
}

func TestDial(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		ca := kafkatest.NewAuthority(t)
		pair := ca.Issue(t, "broker", time.Time{}, embeddedtest.Host(t))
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
			"another name": {fake(t, kfake.TLS(named)),
				[]string{"--tls-ca", ca.File, "--tls-server-name", "kafka.example"},
				""},
			"any certificate": {fake(t, kfake.TLS(named)), []string{"--tls-insecure"}, "assignctl: warning: " +
				"--tls-insecure accepts any certificate; an attacker on the network can read and change all traffic, " +
				"including credentials\n"},
			"PLAIN": {fake(t, users...), append(login("plain"), "--tls=false"), ""},
			"PLAIN, TLS": {fake(t, append(users, kfake.TLS(serverTLS(t, pair)))...),
				append(login("PLAIN"), "--tls-ca", ca.File), ""},
			"SCRAM-SHA-256":     {fake(t, users...), login("SCRAM-SHA-256"), ""},
			"SCRAM-SHA-512":     {fake(t, users...), login("SCRAM-SHA-512"), ""},
			"one of three dead": {embeddedtest.Nobody(t) + "," + fake(t) + "," + embeddedtest.Nobody(t), nil, ""},
			"the first hangs":   {listen(t, hang) + "," + fake(t), nil, ""},
		}
		for name, test := range tests {
			t.Log(name)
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
		}
	})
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
	embeddedtest.Virtual(t, func(t *testing.T) {
		first := embeddedtest.Nobody(t)
		second := listen(t, say("HTTP/1.1 400\r\n"))
		third := listen(t, hang)
		const timeout = time.Second
		_, _, err := dial(t, t.Context(), "--brokers", first+","+second+","+third, "--timeout", timeout.String())
		var e *Error
		if !errors.As(err, &e) || !errors.Is(err, ErrUnreachable) || !errors.Is(err, ErrNotKafka) ||
			!errors.Is(err, ErrSilent) {
			t.Fatalf("not all causes are in %v", err)
		}
		lines := strings.Split(err.Error(), "\n")
		if len(lines) != 4 || lines[0] != "cannot connect to any of the 3 brokers:" ||
			!strings.Contains(lines[1], first) || !strings.Contains(lines[2], second) ||
			!strings.Contains(lines[3], third) {
			t.Fatal(err)
		}
	})
}

// Credentials that one broker rejects are not tried on the other brokers.
func TestDialRefusedOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		password := write(t, "password", "wrong")
		users := []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right")}
		_, _, err := dial(t, t.Context(), "--brokers", fake(t, users...)+","+listen(t, hang),
			"--tls=false", "--sasl", "PLAIN", "--sasl-user", "alice", "--sasl-password-file", password)
		if !errors.Is(err, ErrCredentials) || errors.Is(err, ErrSilent) {
			t.Error(err)
		}
	})
}

// Dial returns when its context ends, at any stage of connecting.
func TestDialCancel(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		ca := kafkatest.NewAuthority(t)
		for name, args := range map[string][]string{
			"answer":    {"--brokers", listen(t, hang)},
			"handshake": {"--brokers", listen(t, hang), "--tls-ca", ca.File},
			"metadata":  {"--brokers", silentMetadata(t)},
			"several":   {"--brokers", listen(t, hang) + "," + listen(t, hang) + "," + embeddedtest.Nobody(t)},
		} {
			t.Log(name)
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*time.Millisecond, cancel)
			began := time.Now()
			_, _, err := dial(t, ctx, append(args, "--timeout", "1m")...)
			if took := time.Since(began); !errors.Is(err, context.Canceled) || took != 100*time.Millisecond {
				t.Errorf("got %v after %v", err, took)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, _, err := dial(t, ctx, "--brokers", listen(t, hang),
			"--timeout", "1m"); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}
