package transact

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

// askAny returns the first successful result of ask, from any broker.
func (p *producer) askAny[T any](ask func(context.Context, *transport.Conn) (T, error)) (T, error) {
	asker, giveBack := p.metadata.Borrow()
	defer giveBack()
	return conn.Hedge(p.gate.Context(), asker, p.brokers.Addrs(), ask)
}

// send sends a request to one broker, once. Calls for different brokers may
// overlap.
func (p *producer) send[R kmsg.Response](addr string, request kmsg.Request) (response R, err error) {
	_, reused := p.conns.Load(addr) // the broker may have closed it long ago
	c, err := p.takeConn(addr)
	if err != nil {
		return response, err
	}
	key := kmsg.Key(request.Key())
	request.SetVersion(c.Version(key))
	if key == kmsg.TxnOffsetCommit && request.GetVersion() < fencingVersion {
		c.Close()
		return response, fmt.Errorf("%w (coordinator %s)", ErrOldBrokers, addr)
	}

	began := time.Now()
	response, err = transport.Do[R](p.gate.Context(), c, request, p.conf.Net.ReadTimeout)
	if err == nil {
		p.conns.Store(addr, c)
		return response, nil
	}

	c.Close()
	p.watch.check(errConnTimedOut, began, err)
	if records, ok := request.(*kmsg.ProduceRequest); ok && !reused {
		p.noteFailedRequest(records)
	}
	if key == kmsg.TxnOffsetCommit || key == kmsg.EndTxn { // a late copy of any other request is harmless
		p.unanswered = true
	}
	return response, err
}

// takeConn returns the idle connection to a broker, or a new one.
func (p *producer) takeConn(addr string) (*transport.Conn, error) {
	if c, ok := p.conns.LoadAndDelete(addr); ok {
		return c.(*transport.Conn), nil
	}

	began := time.Now()
	c, err := transport.Dial(p.gate.Context(), p.conf, addr, p.conf.Net.ReadTimeout)
	if err != nil {
		p.watch.check(errDialTimedOut, began, err)
	}
	return c, err
}

// A retryPolicy is one of the Retry sections of Sarama's configuration.
type retryPolicy struct {
	most    int
	backoff time.Duration
	custom  func(retries, most int) time.Duration // replaces backoff, unless it is nil
}

// mostRetries caps the retries of a request, so that a lasting failure reaches
// the log and Ready.
const mostRetries = 100

// awaitRetry reports whether to repeat a request that ended with err, and if so
// backs off first. It takes the number of retries so far.
func (p *producer) awaitRetry(policy retryPolicy, retries int, err error) bool {
	most := min(policy.most, mostRetries)
	if !mayPass(err) || retries >= most || p.gate.Cause() != nil {
		return false
	}
	if policy.custom != nil {
		policy.backoff = policy.custom(retries, most)
	}
	return wait.Sleep(p.gate.Context(), policy.backoff)
}

// mayPass reports whether the same producer may repeat a failed request.
func mayPass(err error) bool {
	if err == nil || isLasting(err) {
		return false
	}
	code, coded := errors.AsType[sarama.KError](err)
	return !coded || code == sarama.ErrConcurrentTransactions || transport.KindOf(err) == transport.LoginRefused ||
		kerr.IsRetriable(kerr.ErrorForCode(int16(code)))
}

// worse returns the error that decides whether a request is repeated.
func worse(a, b error) error {
	if a == nil || b != nil && mayPass(a) && !mayPass(b) {
		return b
	}
	return a
}

// errorOf converts a response's error code.
func errorOf(code int16) error {
	if code == 0 {
		return nil
	}
	return sarama.KError(code)
}
