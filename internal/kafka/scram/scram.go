// Package scram implements the SCRAM client that Sarama needs for SASL
// authentication but does not include.
package scram

import (
	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// For returns a factory of SCRAM clients, or nil if the mechanism is not SCRAM.
func For(mechanism sarama.SASLMechanism) func() sarama.SCRAMClient {
	switch mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		return func() sarama.SCRAMClient { return &client{hash: scram.SHA256} }
	case sarama.SASLTypeSCRAMSHA512:
		return func() sarama.SCRAMClient { return &client{hash: scram.SHA512} }
	}
	return nil
}

// client performs one SCRAM exchange.
type client struct {
	hash         scram.HashGeneratorFcn
	conversation *scram.ClientConversation
}

// Begin starts the login. It skips the SASLprep normalization of RFC 5802, as
// Kafka does: the broker knows names and passwords by their exact bytes.
func (c *client) Begin(user, password, authzID string) error {
	login, err := c.hash.NewClientUnprepped(user, password, authzID)
	if err != nil {
		return err
	}
	c.conversation = login.NewConversation()
	return nil
}

// Step responds to the broker's challenge. The last step verifies the broker's
// signature.
func (c *client) Step(challenge string) (string, error) { return c.conversation.Step(challenge) }

// Done reports whether the exchange is complete.
func (c *client) Done() bool { return c.conversation.Done() }
