package connect

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxAnswer limits the size of a probe's response. A larger response cannot
// come from a Kafka broker.
const maxAnswer = 16 << 20

// notKafkaError holds the first bytes of a response that is not Kafka's.
type notKafkaError struct{ first []byte }

func (e *notKafkaError) Error() string { return fmt.Sprintf("responded with %q", e.first) }

// tls reports whether the bytes are a TLS alert or handshake.
func (e *notKafkaError) tls() bool {
	return len(e.first) >= 2 && (e.first[0] == 0x15 || e.first[0] == 0x16) && e.first[1] == 3
}

// ask sends one request and returns the response. The caller sets deadlines.
func ask(conn net.Conn, req kmsg.Request, number int32) (kmsg.Response, error) {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(ClientID))
	if _, err := conn.Write(formatter.AppendRequest(nil, req, number)); err != nil {
		return nil, err
	}
	var head [8]byte // size and correlation id
	if n, err := io.ReadFull(conn, head[:]); err != nil {
		if n > 0 {
			return nil, &notKafkaError{head[:n]}
		}
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size < 4 || size > maxAnswer || int32(binary.BigEndian.Uint32(head[4:])) != number {
		return nil, &notKafkaError{append(head[:], more(conn)...)}
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(body); err != nil {
		return nil, &notKafkaError{append(head[:], body[:min(len(body), 16)]...)}
	}
	return resp, nil
}

// more returns a few more received bytes, for an error message.
func more(conn net.Conn) []byte {
	buf := make([]byte, 24)
	n, _ := conn.Read(buf)
	return buf[:n]
}

// versions returns an ApiVersions request, which needs no authentication.
func versions() kmsg.Request { return kmsg.NewPtrApiVersionsRequest() }

// anyTopics returns an empty Metadata request, which needs authentication.
func anyTopics() kmsg.Request {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 1
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

// handshake returns a SaslHandshake request. A broker that rejects the
// mechanism lists those that it supports.
func handshake(mechanism string) kmsg.Request {
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version = 1
	req.Mechanism = mechanism
	return req
}
