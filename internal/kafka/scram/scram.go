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

// Begin starts the authentication. Like Kafka, it skips the SASLprep
// normalization of RFC 5802, because the broker uses the exact bytes of names
// and passwords.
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
