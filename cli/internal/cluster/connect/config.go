package connect

import (
	"crypto/tls"
	"time"

	"github.com/IBM/sarama"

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
