package faultnet

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An Exchange is a request that is passing through the proxy. The test's edit
// function may set Response or call Forward. If it does
// neither, the proxy forwards the request afterwards.
type Exchange struct {
	Request  kmsg.Request
	ClientID string
	Response kmsg.Response
	Frame    func([]byte) []byte // if set, changes the encoded response

	link   *link
	header []byte
}

// Forward returns the broker's response, which the caller may modify. If the
// broker connection fails, Forward closes the client's connection and returns
// an empty response.
func (x *Exchange) Forward() kmsg.Response {
	if x.Response != nil {
		return x.Response
	}
	x.Response = x.Request.ResponseKind()
	frame := x.roundTrip()
	if frame == nil {
		return x.Response
	}
	r := kbin.Reader{Src: frame[4:]}
	if hasTaggedHeader(x.Response) {
		kmsg.SkipTags(&r)
	}
	if x.Response.ReadFrom(r.Src) != nil { // retry as v0, which brokers use to reject an ApiVersions request
		x.Response = x.Request.ResponseKind()
		x.Response.SetVersion(0)
		_ = x.Response.ReadFrom(r.Src)
	}
	return x.Response
}

// roundTrip sends the request to the broker, and returns the encoded response.
// After an I/O error, it closes the connection and returns nil.
func (x *Exchange) roundTrip() []byte {
	_, err := x.link.broker.Write(Sized(x.Request.AppendTo(append(make([]byte, 4, 256), x.header...))))
	var frame []byte
	if err == nil {
		frame, err = ReadFrame(x.link.broker)
	}
	if err != nil {
		x.link.close()
		return nil
	}
	return frame
}

// Wait sleeps for d, or until the connection is closed.
func (x *Exchange) Wait(d time.Duration) {
	select {
	case <-time.After(d):
	case <-x.link.done:
	}
}

// Close closes the connection.
func (x *Exchange) Close() { x.link.close() }

// Closed returns a channel that is closed with the connection.
func (x *Exchange) Closed() <-chan struct{} { return x.link.done }

func hasTaggedHeader(r kmsg.Response) bool {
	return r.IsFlexible() && r.Key() != kmsg.ApiVersions.Int16()
}

// Sized fills in the size at the start of a frame.
func Sized(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// ResponseFrame encodes a response with its size and header.
func ResponseFrame(correlation int32, response kmsg.Response) []byte {
	frame := kbin.AppendInt32(make([]byte, 4, 256), correlation)
	if hasTaggedHeader(response) {
		frame = append(frame, 0) // the number of tagged fields
	}
	return Sized(response.AppendTo(frame))
}

// ReadFrame reads a Kafka frame, and returns it without the size prefix.
func ReadFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > 1<<27 { // the first bytes of a TLS handshake read as a larger size
		return nil, errors.New("not a Kafka frame")
	}
	frame := make([]byte, n)
	_, err := io.ReadFull(r, frame)
	return frame, err
}
