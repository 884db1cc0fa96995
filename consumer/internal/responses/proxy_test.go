package responses

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
)

// A proxy is the consumer's dialer. It records every request, and lets a test
// change requests and responses. It is safe for concurrent use.
type proxy struct {
	network *kfake.VirtualNetwork
	tls     *tls.Config // if set, the proxy terminates TLS

	mu       sync.Mutex
	edit     func(*exchange)
	onDial   func(addr string) error
	requests []request
	dials    []dial
	links    []*link
	second   int64 // the second of virtual time in which p.burst counts requests and dials
	burst    int
}

// A request records a Kafka request that the consumer has sent.
type request struct {
	kmsg.Request
	at       time.Time
	link     int // identifies the connection that carried the request
	clientID string
}

type dial struct {
	at   time.Time
	addr string
}

// A link pairs a connection from the consumer with the proxy's connection to a
// broker.
type link struct {
	number         int
	client, broker net.Conn
	done           chan struct{}
	close          func()
}

// An exchange is a request that is passing through the proxy. The test's edit
// function may set the response field or call the forward method. If it does
// neither, the proxy forwards the request afterwards.
type exchange struct {
	request  kmsg.Request
	response kmsg.Response
	frame    func([]byte) []byte // if set, changes the encoded response

	link   *link
	header []byte
}

func (p *proxy) setEdit(edit func(*exchange)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.edit = edit
}

func (p *proxy) setOnDial(f func(addr string) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onDial = f
}

// Dial implements Sarama's proxy dialer.
func (p *proxy) Dial(network, addr string) (net.Conn, error) {
	p.mu.Lock()
	p.dials = append(p.dials, dial{time.Now(), addr})
	onDial := p.onDial
	p.mu.Unlock()
	p.brake()
	if onDial != nil {
		if err := onDial(addr); err != nil {
			return nil, err
		}
	}
	broker, err := p.network.DialContext(context.Background(), network, addr)
	if err != nil {
		return nil, err
	}
	theirs, ours := memconn.Pair(memconn.Addr("consumer"), memconn.Addr(addr))
	l := &link{client: ours, broker: broker, done: make(chan struct{})}
	l.close = sync.OnceFunc(func() {
		close(l.done)
		ours.Close()
		broker.Close()
	})
	if p.tls != nil {
		l.client = tls.Server(ours, p.tls)
	}
	p.mu.Lock()
	l.number, p.links = len(p.links), append(p.links, l)
	p.mu.Unlock()
	go p.serve(l)
	return theirs, nil
}

// brake sleeps if the consumer is in a busy loop. Without the sleep, virtual
// time would not advance, and the test would hang instead of failing.
func (p *proxy) brake() {
	p.mu.Lock()
	if now := time.Now().Unix(); now != p.second {
		p.second, p.burst = now, 0
	}
	p.burst++
	spins := p.burst > 300
	p.mu.Unlock()
	if spins {
		time.Sleep(100 * time.Millisecond)
	}
}

// disconnect closes all connections that are open.
func (p *proxy) disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		l.close()
	}
}

// sent returns the requests that were sent at or after the given time.
func (p *proxy) sent(since time.Time) []request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.requests), func(r request) bool { return r.at.Before(since) })
}

// dialled returns the connection attempts made at or after the given time.
func (p *proxy) dialled(since time.Time) []dial {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.dials), func(d dial) bool { return d.at.Before(since) })
}

func (p *proxy) serve(l *link) {
	defer l.close()
	frames := make(chan []byte, 16) // read ahead, to detect a closed connection while a response is delayed
	go func() {
		defer close(frames)
		defer l.close()
		for {
			frame, err := readFrame(l.client)
			if err != nil {
				return
			}
			select {
			case frames <- frame:
			case <-l.done:
				return
			}
		}
	}()
	for frame := range frames {
		if p.relay(l, frame) != nil {
			return
		}
	}
}

// relay forwards one request to the broker, and returns the response to the
// consumer.
func (p *proxy) relay(l *link, frame []byte) error {
	r := kbin.Reader{Src: frame}
	key, version, _, clientID := r.Int16(), r.Int16(), r.Int32(), r.NullableString()
	req := kmsg.RequestForKey(key)
	if req == nil || clientID == nil {
		return errors.New("not a Kafka request")
	}
	if req.SetVersion(version); req.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := req.ReadFrom(r.Src); err != nil {
		return err
	}
	p.mu.Lock()
	p.requests = append(p.requests, request{req, time.Now(), l.number, *clientID})
	edit := p.edit
	p.mu.Unlock()
	p.brake()

	x := &exchange{request: req, link: l, header: frame[:len(frame)-len(r.Src)]}
	if edit != nil {
		edit(x)
	}
	var out []byte
	if x.response == nil && x.frame == nil { // the test does not change this response, so skip decoding it
		out = append(make([]byte, 4), x.roundTrip()...)
	} else {
		response := x.forward()
		out = append(make([]byte, 4, 512), frame[4:8]...) // size, correlation id
		if hasTaggedHeader(response) {
			out = append(out, 0)
		}
		out = response.AppendTo(out)
	}
	out = sized(out)
	if x.frame != nil {
		out = x.frame(out)
	}
	_, err := l.client.Write(out)
	return err
}

// forward returns the broker's response, which the caller may modify. If the
// broker connection fails, forward closes the consumer's connection and returns
// an empty response.
func (x *exchange) forward() kmsg.Response {
	if x.response != nil {
		return x.response
	}
	x.response = x.request.ResponseKind()
	frame := x.roundTrip()
	if frame == nil {
		return x.response
	}
	r := kbin.Reader{Src: frame[4:]}
	if hasTaggedHeader(x.response) {
		kmsg.SkipTags(&r)
	}
	if x.response.ReadFrom(r.Src) != nil { // retry as v0, which brokers use to reject an ApiVersions request
		x.response = x.request.ResponseKind()
		x.response.SetVersion(0)
		_ = x.response.ReadFrom(r.Src)
	}
	return x.response
}

// roundTrip sends the request to the broker, and returns the encoded response.
// After an I/O error, it closes the connection and returns nil.
func (x *exchange) roundTrip() []byte {
	_, err := x.link.broker.Write(sized(x.request.AppendTo(append(make([]byte, 4, 256), x.header...))))
	var frame []byte
	if err == nil {
		frame, err = readFrame(x.link.broker)
	}
	if err != nil {
		x.link.close()
		return nil
	}
	return frame
}

// wait sleeps for d, or until the connection is closed.
func (x *exchange) wait(d time.Duration) {
	select {
	case <-time.After(d):
	case <-x.link.done:
	}
}

func hasTaggedHeader(r kmsg.Response) bool {
	return r.IsFlexible() && r.Key() != kmsg.ApiVersions.Int16()
}

// sized fills in the size at the start of a frame.
func sized(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// readFrame reads a Kafka frame, and returns it without the size prefix.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > 1<<20 {
		return nil, errors.New("not a Kafka frame")
	}
	frame := make([]byte, n)
	_, err := io.ReadFull(r, frame)
	return frame, err
}
