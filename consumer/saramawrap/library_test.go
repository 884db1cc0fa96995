package saramawrap_test

import (
	"context"
	"errors"
	"log/slog"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/saramawrap"
)

type opener = func([]string, string, *sarama.Config) (sarama.ConsumerGroup, error)

// A libraryGroup is Sarama's own group, as a library runs it.
type libraryGroup struct {
	sarama.ConsumerGroup
	wrap    func(sarama.ConsumerGroupHandler) sarama.ConsumerGroupHandler // nil if it has no hook
	wrapped sarama.ConsumerGroupHandler
	after   func() error // follows Close; may be nil
	rejoin  func(string) error
}

func (g *libraryGroup) Rejoin(reason string) error { return g.rejoin(reason) }

func (g *libraryGroup) Consume(ctx context.Context, topics []string, handler sarama.ConsumerGroupHandler) error {
	if g.wrap == nil {
		return g.ConsumerGroup.Consume(ctx, topics, handler)
	}
	if g.wrapped == nil {
		g.wrapped = g.wrap(handler)
	}
	return g.ConsumerGroup.Consume(ctx, topics, g.wrapped)
}

func (g *libraryGroup) Close() error {
	err := g.ConsumerGroup.Close()
	if g.after != nil {
		err = errors.Join(err, g.after())
	}
	return err
}

// attachAndOpen opens a member that has an attachment to itself.
func attachAndOpen(options saramawrap.Options) opener {
	return func(addrs []string, groupID string, config *sarama.Config) (sarama.ConsumerGroup, error) {
		attachment, err := options.Attach(addrs, groupID, config)
		if err != nil {
			return nil, err
		}
		group, err := sarama.NewConsumerGroup(addrs, groupID, config)
		return &libraryGroup{
			ConsumerGroup: group, wrap: attachment.Wrap, after: attachment.Close, rejoin: attachment.Rejoin,
		}, err
	}
}

func attached(s setup) setup {
	s.attached = true
	return s
}

// A library makes any number of members from one attached configuration.
type library struct {
	*rig
	attachment *saramawrap.Attachment
	config     *sarama.Config
	hooked     bool // it lets the program wrap its handler
	logs       apitest.Log
}

func (r *rig) newLibrary(s setup, hooked bool) *library {
	r.Helper()
	l := &library{rig: r, config: r.config(), hooked: hooked}
	if s.adjust != nil {
		s.adjust(l.config)
	}
	s.Logger = slog.New(slog.NewTextHandler(&l.logs, nil))

	var err error
	l.attachment, err = s.Attach(r.addrs, r.name, l.config)
	r.must(err)
	r.Cleanup(func() {
		r.must(l.attachment.Close())
		if r.Failed() {
			r.Logf("the attachment's log:\n%s", &l.logs)
		}
	})
	return l
}

// start starts a member. Its name begins its member id.
func (l *library) start(name string, s setup) *app {
	l.Helper()
	s.unwatched = true
	s.open = func(addrs []string, groupID string, _ *sarama.Config) (sarama.ConsumerGroup, error) {
		config := new(*l.config)
		config.ClientID = name
		group, err := sarama.NewConsumerGroup(addrs, groupID, config)
		if l.hooked {
			return &libraryGroup{ConsumerGroup: group, wrap: l.attachment.Wrap}, err
		}
		return group, err
	}
	return l.rig.start(name, s)
}
