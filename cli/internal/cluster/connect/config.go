package connect

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/kafka/scram"
)

// ClientID identifies the program in brokers' logs and quotas.
const ClientID = "assignctl"

// A refused connection is retried, because the broker may be starting.
const (
	retries = 2
	backoff = 200 * time.Millisecond
)

// config returns the Sarama configuration for t. It dials through g.
func (t *target) config(secured *tls.Config, g *gate) *sarama.Config {
	c := sarama.NewConfig()
	c.ClientID = ClientID
	if t.properties != nil {
		c.ClientID = t.properties.ClientID
	}
	c.Version = sarama.MaxVersion // an upper bound: Sarama negotiates with each broker
	if t.version != "" {
		c.Version, _ = kafkaVersion(t.version) // already validated
	}
	c.Net.DialTimeout = t.timeout
	c.Net.ReadTimeout = t.timeout
	c.Net.WriteTimeout = t.timeout
	c.Net.Proxy.Enable = true
	c.Net.Proxy.Dialer = g
	c.Metadata.Timeout = t.timeout
	c.Metadata.Retry.Max = retries
	c.Metadata.Retry.BackoffFunc = func(int, int) time.Duration { return g.backoff() }
	c.Metadata.AllowAutoTopicCreation = false
	c.Admin.Timeout = t.timeout
	c.Admin.Retry.Max, c.Admin.Retry.Backoff = retries, backoff
	if secured != nil {
		c.Net.TLS.Enable, c.Net.TLS.Config = true, secured
	}
	t.login(c)
	return c
}

func (t *target) login(c *sarama.Config) {
	if t.mechanism == "" || t.embedded() {
		return
	}
	sasl := &c.Net.SASL
	sasl.Enable = true
	sasl.Handshake = true
	sasl.Version = sarama.SASLHandshakeV1
	sasl.Mechanism = sarama.SASLMechanism(t.mechanism)
	sasl.User = t.user
	sasl.Password = t.password.Reveal()
	sasl.SCRAMClientGeneratorFunc = scram.For(sasl.Mechanism)
	switch {
	case t.mechanism == sarama.SASLTypeGSSAPI:
		sasl.GSSAPI = t.properties.Net.SASL.GSSAPI
	case t.mechanism == oauthBearer && t.tokenFile == "":
		sasl.TokenProvider = markedTokens{t.properties.Net.SASL.TokenProvider}
	case t.mechanism == oauthBearer:
		sasl.TokenProvider = tokenFile(t.tokenFile)
	}
}

// maxPEM limits the size of a certificate or key file.
const maxPEM = 16 << 20

// tlsConfig loads the certificate and key files. It returns nil without TLS.
func (t *target) tlsConfig() (*tls.Config, error) {
	if t.tls == nil || !*t.tls {
		return nil, nil
	}

	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.properties != nil && t.properties.Net.TLS.Enable {
		// Do not copy this configuration: its VerifyConnection function must
		// see the RootCAs that --tls-ca sets.
		conf = t.properties.Net.TLS.Config
	}
	conf.ServerName = t.tlsServerName
	if t.tlsInsecure != nil {
		conf.InsecureSkipVerify = *t.tlsInsecure
	}

	// The file replaces the system's certificate authorities; it does not add
	// to them.
	if t.tlsCA != "" {
		text, err := plaintext.ReadFile(t.tlsCA, maxPEM)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--tls-ca: no certificate found in %s; expected PEM, with a line -----BEGIN "+
				"CERTIFICATE-----", t.tlsCA)
		}
	}

	if t.tlsCert != "" {
		cert, err := keyPair(t.tlsCert, t.tlsKey)
		if err != nil { // if certificate and key do not match, err names neither file
			return nil, fmt.Errorf("--tls-cert %s and --tls-key %s: %w", t.tlsCert, t.tlsKey, err)
		}
		conf.Certificates = []tls.Certificate{cert}
	}
	return conf, nil
}

func keyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := plaintext.ReadFile(certFile, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := plaintext.ReadFile(keyFile, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// tokenFile provides OAUTHBEARER tokens from a file that another program
// refreshes. Each authentication rereads the file. A tokenFile is safe for
// concurrent use.
type tokenFile string

// Token reads the file.
func (f tokenFile) Token() (*sarama.AccessToken, error) {
	secret, err := readSecret("token", string(f))
	if err != nil {
		return nil, &tokenError{err}
	}
	return &sarama.AccessToken{Token: strings.TrimSpace(secret.Reveal())}, nil
}

// tokenError marks a failure to get a token, so that the broker is not blamed.
type tokenError struct{ err error }

func (e *tokenError) Error() string { return e.err.Error() }
func (e *tokenError) Unwrap() error { return e.err }
