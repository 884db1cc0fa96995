package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// After an authorization failure, the error names the missing ACL.
func TestExplainDenied(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		addr := fake(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"),
			kfake.User("PLAIN", "alice", "pw",
				kfake.ACL{Resource: kmsg.ACLResourceTypeTopic, Name: "orders",
					Pattern:   kmsg.ACLResourcePatternTypeLiteral,
					Operation: kmsg.ACLOperationWrite, Allow: true}))
		c, _, err := dial(t, t.Context(), "--brokers", addr, "--tls=false", "--sasl", "PLAIN", "--sasl-user", "alice",
			"--sasl-password-file", write(t, "password", "pw"))
		if err != nil {
			t.Fatal(err)
		}
		coordinator, err := c.Coordinator("billing")
		if coordinator != nil || !errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
			t.Fatalf("the fake lets alice in: %v", err)
		}
		err = c.Explain(err, Access{"Describe", Group, "billing"}, Access{"Describe", Topic, "orders"})
		want := "alice is not authorized: missing ACL: Describe on Group billing; an administrator can add it with " +
			"kafka-acls --add --allow-principal User:alice --operation Describe --group billing"
		if !errors.Is(err, ErrDenied) || !errors.Is(err, sarama.ErrGroupAuthorizationFailed) || err.Error() != want {
			t.Errorf("%v", err)
		}
	})
}

func TestExplain(t *testing.T) {
	c := &Client{target: &target{user: "alice", timeout: defaultTimeout}, addr: "a:1"}
	other := errors.New("something else")
	tests := []struct {
		err   error
		kind  error
		says  string
		needs []Access
	}{
		{sarama.ErrTopicAuthorizationFailed, ErrDenied, "Read on Topic t, Describe on Topic u;",
			[]Access{{"Read", Topic, "t"}, {"Describe", Topic, "u"}}},
		{fmt.Errorf("listing: %w", sarama.ErrClusterAuthorizationFailed), ErrDenied, "Describe on Cluster; an " +
			"administrator can add it with kafka-acls --add --allow-principal User:alice --operation Describe " +
			"--cluster", []Access{{"Describe", Cluster, ""}}},
		{sarama.ErrTopicAuthorizationFailed, ErrDenied, "alice is not authorized: missing ACL on Topic", nil},
		{&dialError{"b:1", io.ErrUnexpectedEOF}, ErrUnreachable, "the broker at b:1 cannot be reached: unexpected " +
			"EOF; the cluster advertises this address (advertised.listeners)", nil},
		{&dialError{"a:1", io.ErrUnexpectedEOF}, ErrUnreachable, "the broker at a:1 is no longer reachable", nil},
		{sarama.Wrap(sarama.ErrOutOfBrokers, io.EOF), ErrUnreachable,
			"lost the connection to all brokers: the connection was closed", nil},
		{other, other, "something else", nil},
		{context.Canceled, context.Canceled, "context canceled", nil},
	}
	for _, test := range tests {
		err := c.Explain(test.err, test.needs...)
		if !errors.Is(err, test.kind) || !errors.Is(err, test.err) && !errors.As(err, new(*dialError)) ||
			!strings.Contains(err.Error(), test.says) {
			t.Errorf("%v: %v, wanted %s", test.err, err, test.says)
		}
	}
	if c.Explain(nil) != nil {
		t.Error("nil is explained")
	}
}

// If a broker stops responding after Dial, the error names that broker.
// Client.Cut aborts a pending request.
func TestExplainSilent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		stop := make(chan struct{})
		addr := controlled(t, int16(kmsg.ListGroups),
			func(kmsg.Request) (kmsg.Response, error, bool) { <-stop; return nil, io.EOF, true })
		defer close(stop)
		ask := func(c *Client) error {
			_, err := c.Brokers()[0].ListGroups(&sarama.ListGroupsRequest{})
			return c.Explain(err)
		}
		open := func(timeout time.Duration) (*Client, error) {
			c, _, err := dial(t, t.Context(), "--brokers", addr, "--timeout", timeout.String())
			if err == nil {
				err = c.Brokers()[0].Open(c.Config())
			}
			if err == nil {
				_, err = c.Brokers()[0].Connected()
			}
			return c, err
		}
		long, err := open(time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		const timeout = time.Second
		short, err := open(timeout)
		if err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprint(addr, " did not respond within ", timeout)
		if err := ask(short); !errors.Is(err, ErrSilent) || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
		go long.Cut()
		if err := ask(long); err == nil {
			t.Error("was answered")
		}
	})
}
