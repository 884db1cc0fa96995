package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/IBM/sarama"
)

// A Resource is the resource type of an ACL.
type Resource string

// The resources that commands use.
const (
	Topic   Resource = "Topic"
	Group   Resource = "Group"
	Cluster Resource = "Cluster"
)

// An Access is an ACL that a request needs, such as Describe on Group billing.
// Name is empty for the Cluster resource.
type Access struct {
	Operation string
	Resource  Resource
	Name      string
}

func (a Access) String() string {
	if a.Name == "" {
		return fmt.Sprintf("%s on %s", a.Operation, a.Resource)
	}
	return fmt.Sprintf("%s on %s %s", a.Operation, a.Resource, a.Name)
}

// flag returns the kafka-acls flag that selects the resource.
func (a Access) flag() string {
	if a.Resource == Cluster {
		return "--cluster"
	}
	return "--" + strings.ToLower(string(a.Resource)) + " " + a.Name
}

// Explain adds detail to a request's error: which of the needed ACLs is
// missing, or which broker is silent or unreachable. The result wraps err.
// Context errors, unrecognized errors and nil are returned unchanged.
func (c *Client) Explain(err error, needs ...Access) error {
	var ours *Error
	var dial *dialError
	var op *net.OpError
	switch {
	case err == nil, errors.As(err, &ours), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, sarama.ErrTopicAuthorizationFailed):
		return c.denied(err, Topic, needs)
	case errors.Is(err, sarama.ErrGroupAuthorizationFailed):
		return c.denied(err, Group, needs)
	case errors.Is(err, sarama.ErrClusterAuthorizationFailed):
		return c.denied(err, Cluster, needs)
	case errors.As(err, &dial):
		return c.unreachable(dial, err)
	case silent(err) && errors.As(err, &op) && op.Addr != nil:
		return broker(op.Addr.String(), ErrSilent, err, "did not respond within %s (--timeout)", c.target.timeout)
	case errors.Is(err, sarama.ErrOutOfBrokers):
		return &Error{Kind: ErrUnreachable, Cause: err, Text: "lost the connection to all brokers: " + reason(err)}
	}
	return err
}

// denied names the missing ACLs for a resource type.
func (c *Client) denied(err error, resource Resource, needs []Access) error {
	var missing, commands []string
	for _, n := range needs {
		if n.Resource == resource {
			missing = append(missing, n.String())
			commands = append(commands, fmt.Sprintf("--operation %s %s", n.Operation, n.flag()))
		}
	}
	who := cmp.Or(c.target.user, "the user of this connection")
	if len(missing) == 0 {
		return &Error{Kind: ErrDenied, Cause: err,
			Text: fmt.Sprintf("%s is not authorized: missing ACL on %s", who, resource)}
	}
	text := fmt.Sprintf("%s is not authorized: missing ACL: %s", who, strings.Join(missing, ", "))
	if c.target.user != "" {
		text += fmt.Sprintf("; an administrator can add it with kafka-acls --add --allow-principal User:%s %s", who,
			commands[0])
	}
	return &Error{Kind: ErrDenied, Cause: err, Text: text}
}

// unreachable explains a failed dial to an advertised address, after the
// bootstrap address has worked.
func (c *Client) unreachable(dial *dialError, err error) error {
	kind := ErrUnreachable
	if silent(dial) {
		kind = ErrSilent
	}
	if dial.addr == c.addr {
		return broker(dial.addr, kind, err, "is no longer reachable: %s", bare(dial.err))
	}
	return broker(dial.addr, kind, err, "cannot be reached: %s; the cluster advertises this address "+
		"(advertised.listeners), so it must be reachable from this machine", bare(dial.err))
}
