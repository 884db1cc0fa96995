//go:build kafka

package connect_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// Dial succeeds on the SASL_SSL listener with TLS and the right credentials.
// Each misconfiguration gives a specific error.
func TestKafkaLogins(t *testing.T) {
	const jaas = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required " +
		`unsecuredLoginStringClaim_sub="broker";`
	c := kafkatest.Start(t,
		kafkatest.Config{Users: map[string]string{"alice": "right-pw"}, Properties: map[string]string{
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":           "User:ANONYMOUS",
			"listener.name.secure.sasl.enabled.mechanisms":      "PLAIN,SCRAM-SHA-512,OAUTHBEARER",
			"listener.name.secure.oauthbearer.sasl.jaas.config": jaas,
		}})
	dir := t.TempDir()
	right, wrong := filepath.Join(dir, "right"), filepath.Join(dir, "wrong")
	for path, password := range map[string]string{right: "right-pw\n", wrong: "wr0ng-pw\n"} {
		if err := os.WriteFile(path, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	token, expired := unsigned(t, "token", time.Now().Add(time.Hour)), unsigned(t, "expired", time.Now().Add(-time.Hour))
	addr := c.SecureAddrs()[0]
	plain := c.Addrs()[0]
	ca := c.Authority.File
	t.Run("the consumer names the missing layer", func(t *testing.T) { consumerHints(t, addr, ca) })
	login := func(mechanism, file string) []string {
		return []string{"--sasl", mechanism, "--sasl-user", "alice", "--sasl-password-file", file}
	}
	tests := []struct {
		name string
		args []string
		kind error
	}{
		{"SCRAM-SHA-512", append(login("SCRAM-SHA-512", right), "--brokers", addr, "--tls-ca", ca), nil},
		{"OAUTHBEARER", []string{"--sasl", "OAUTHBEARER", "--sasl-token-file", token, "--brokers", addr, "--tls-ca", ca}, nil},
		{"PLAIN", append(login("PLAIN", right), "--brokers", addr, "--tls-ca", ca), nil},
		{"wrong SCRAM-SHA-512", append(login("SCRAM-SHA-512", wrong), "--brokers", addr, "--tls-ca", ca), connect.ErrCredentials},
		{"expired OAUTHBEARER", []string{"--sasl", "OAUTHBEARER", "--sasl-token-file", expired, "--brokers", addr, "--tls-ca", ca}, connect.ErrCredentials},
		{"wrong PLAIN", append(login("PLAIN", wrong), "--brokers", addr, "--tls-ca", ca), connect.ErrCredentials},
		{"other mechanism", append(login("SCRAM-SHA-256", right), "--brokers", addr, "--tls-ca", ca), connect.ErrMechanism},
		{"no login", []string{"--brokers", addr, "--tls-ca", ca}, connect.ErrMechanism},
		{"no TLS", append(login("SCRAM-SHA-512", right), "--brokers", addr), connect.ErrWantsTLS},
		{"no CA", append(login("SCRAM-SHA-512", right), "--brokers", addr, "--tls"), connect.ErrCertificate},
		{"TLS on plaintext", []string{"--brokers", plain, "--tls"}, connect.ErrNoTLS},
		{"login on plaintext", append(login("SCRAM-SHA-512", right), "--brokers", plain), connect.ErrMechanism},
		{"plaintext", []string{"--brokers", plain}, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var o connect.Options
			cmd := &cobra.Command{RunE: func(*cobra.Command, []string) error { return nil }}
			connect.AddFlags(cmd, &o)
			cmd.SetArgs(append(test.args, "--timeout", "20s"))
			if err := cmd.Execute(); err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			var warnings bytes.Buffer
			cl, err := o.Dial(t.Context(), &warnings)
			t.Logf("%v: %v", time.Since(start).Round(time.Millisecond), err)
			if !errors.Is(err, test.kind) || test.kind == nil && err != nil {
				t.Errorf("%v, wanted %v", err, test.kind)
			}
			if err != nil {
				if strings.HasPrefix(test.name, "expired") != strings.Contains(err.Error(), "token expired at") {
					t.Errorf("wrong cause: %v", err)
				}
				if strings.Contains(fmt.Sprintf("%+v", err), "-pw") {
					t.Errorf("there is a password in it: %v", err)
				}
				return
			}
			defer cl.Close()
			if strings.Contains(test.name, "plaintext") {
				return
			}
			_, err = cl.Coordinator("billing")
			err = cl.Explain(err, connect.Access{Operation: "Describe", Resource: connect.Group, Name: "billing"})
			if !errors.Is(err, connect.ErrDenied) {
				t.Errorf("without an ACL: %v", err)
			}
			t.Log(err)
		})
	}
}

// consumerHints checks the hints in a consumer's warnings on a port that needs
// both TLS and SASL. It is in this package to reuse the broker of
// TestKafkaLogins.
func consumerHints(t *testing.T, addr, caFile string) {
	ca, err := os.ReadFile(caFile)
	if err != nil {
		t.Fatal(err)
	}
	for hint, useTLS := range map[string]bool{"may require TLS": false, "may require SASL": true} {
		conf := sarama.NewConfig()
		conf.Net.TLS.Enable, conf.Net.TLS.Config = useTLS, &tls.Config{RootCAs: x509.NewCertPool()}
		conf.Net.TLS.Config.RootCAs.AppendCertsFromPEM(ca)
		t.Run(hint, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			log := &cancellingLog{cancel: cancel}
			c, err := consumer.New(consumer.Config{
				Brokers: []string{addr}, Group: "g", Topics: []string{"t"}, Sarama: conf,
				Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
			})
			if err != nil {
				t.Fatal(err)
			}
			err = c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
			if !strings.Contains(log.text.String(), hint) {
				t.Errorf("Run returned %v and logged %s", err, &log.text)
			}
		})
	}
}

// A cancellingLog cancels a context at its first line about a failure. A slow
// handshake causes a warning before that.
type cancellingLog struct {
	text   bytes.Buffer
	cancel context.CancelFunc
}

func (l *cancellingLog) Write(p []byte) (int, error) {
	if !bytes.Contains(p, []byte("no broker has responded yet")) {
		defer l.cancel()
	}
	return l.text.Write(p)
}

// unsigned writes an unsigned JWT to a file. Brokers accept such tokens unless
// signature validation is configured.
func unsigned(t *testing.T, name string, until time.Time) string {
	t.Helper()
	part := base64.RawURLEncoding.EncodeToString
	token := part([]byte(`{"alg":"none"}`)) + "." + part(fmt.Appendf(nil, `{"sub":"alice","iat":%d,"exp":%d}`, until.Add(-2*time.Hour).Unix(), until.Unix())) + "."
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
