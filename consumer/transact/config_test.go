package transact_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
)

func TestConfig(t *testing.T) {
	for want, spoil := range map[string]func(*transact.Config){
		"":                             func(*transact.Config) {},
		"Config.Prefix":                func(c *transact.Config) { c.Prefix = "" },
		"Config.Group":                 func(c *transact.Config) { c.Consumer.Group = "" },
		"invalid Records -1":           func(c *transact.Config) { c.Records = -1 },
		"Timeout 500ms":                func(c *transact.Config) { c.Timeout = 500 * time.Millisecond },
		"Interval 40s":                 func(c *transact.Config) { c.Interval = 40 * time.Second },
		"Interval 6s":                  func(c *transact.Config) { c.Interval, c.Consumer.RebalanceTimeout = 6*time.Second, 10*time.Second },
		"ThenSkip":                     func(c *transact.Config) { c.Consumer.Failure.Then = consumer.ThenSkip },
		"Consumer.ReadUncommitted":     func(c *transact.Config) { c.Consumer.ReadUncommitted = true },
		"Consumer.ReuseMessages":       func(c *transact.Config) { c.Consumer.ReuseMessages = true },
		"DeadLetter":                   func(c *transact.Config) { c.Consumer.Failure.DeadLetter = bury },
		"Version 2.4.0":                func(c *transact.Config) { c.Consumer.Sarama.Version = sarama.V2_4_0_0 },
		"Transaction.ID":               func(c *transact.Config) { c.Consumer.Sarama.Producer.Transaction.ID = "mine" },
		"Producer.Transaction.Timeout": func(c *transact.Config) { c.Consumer.Sarama.Producer.Transaction.Timeout = time.Second },
		"RequiredAcks 0":               func(c *transact.Config) { c.Consumer.Sarama.Producer.RequiredAcks = sarama.NoResponse },
		"MaxOpenRequests 3":            func(c *transact.Config) { c.Consumer.Sarama.Net.MaxOpenRequests = 3 },
		"Producer.Retry.Max":           func(c *transact.Config) { c.Consumer.Sarama.Producer.Retry.Max = 0 },
		"Consumer.Return.Errors":       func(c *transact.Config) { c.Consumer.Sarama.Consumer.Return.Errors = true },
		"MaxMessageBytes must be > 0":  func(c *transact.Config) { c.Consumer.Sarama.Producer.MaxMessageBytes = 0 },
	} {
		cfg := transact.Config{Prefix: "p", Consumer: consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"t"}, Sarama: sarama.NewConfig()}}
		spoil(&cfg)
		s, err := transact.New(cfg)
		switch {
		case want == "" && (err != nil || !strings.HasPrefix(s.TransactionalID(), "p-")):
			t.Errorf("the least that is needed: %v", err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: %v", want, err)
		}
	}
	if _, err := transact.New(transact.Config{}); err == nil || !strings.Contains(err.Error(), "no prefix") || !strings.Contains(err.Error(), "no brokers") {
		t.Errorf("not all that is wrong is said: %v", err)
	}
	s, err := transact.New(transact.Config{Prefix: "p", Consumer: consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"t"}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(t.Context(), nil); err == nil {
		t.Error("Run took no handler")
	}
}

func bury(context.Context, *consumer.Message, error) error { return nil }

func TestWorkersAreRefusedOnce(t *testing.T) {
	_, err := transact.New(transact.Config{Prefix: "p", Consumer: consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"t"},
		Workers: 2, Parallel: consumer.Parallel{Unordered: true},
	}})
	if err == nil || !strings.Contains(err.Error(), "Workers is not supported") || strings.Contains(err.Error(), "\n") {
		t.Errorf("error = %v, want only that Workers is not supported", err)
	}
}
