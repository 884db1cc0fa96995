package consumer

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// A delivery passes a member's records to the application. There are
// implementations for handlers, for Poll and for Sarama handlers.
type delivery interface {
	// properties may be called before bind.
	properties() deliveryProperties
	// bind is called once the member is built, before it runs.
	bind(m *member)
	// dispatcher returns the dispatcher of one partition.
	dispatcher(s *sink, w *partition.Worker) partition.Dispatcher
	// isInUse reports whether the application is there to take records.
	isInUse() bool
	// rebalanceBegan and rebalanceEnded run on the event loop, and must not
	// block.
	rebalanceBegan()
	rebalanceEnded(*loop.Rebalance)
	// late returns the event to report when the application takes too long to
	// finish a revoked partition's records.
	late(e HandlerCancelled) Event
	// end is called once the member has left its group.
	end(m *member) error
}

// deliveryProperties describes how a member must adapt to its [delivery].
type deliveryProperties struct {
	batches  bool // Config.Batch applies
	parallel bool // Config.Workers applies
	reuses   bool // Config.ReuseMessages applies
	polled   bool // the application calls Poll
	marks    bool // a Sarama session decides what is committed

	// outcome is groupclient.Config.Outcome. It may be nil.
	outcome func(kmsg.Key, error)
}

// deliveryDefaults has defaults for all methods of [delivery] but dispatcher.
type deliveryDefaults struct{}

func (deliveryDefaults) bind(*member)                   {}
func (deliveryDefaults) isInUse() bool                  { return true }
func (deliveryDefaults) rebalanceBegan()                {}
func (deliveryDefaults) rebalanceEnded(*loop.Rebalance) {}
func (deliveryDefaults) late(e HandlerCancelled) Event  { return e }
func (deliveryDefaults) end(*member) error              { return nil }

// handlerDelivery calls a handler on each partition's goroutine. Both
// [Consumer] and [Reader] use it.
type handlerDelivery struct {
	deliveryDefaults
	newDispatcher func(*sink) partition.Dispatcher
	batches       bool
}

func (d handlerDelivery) properties() deliveryProperties {
	return deliveryProperties{batches: d.batches, reuses: true}
}

func (d handlerDelivery) dispatcher(s *sink, _ *partition.Worker) partition.Dispatcher {
	return d.newDispatcher(s)
}
