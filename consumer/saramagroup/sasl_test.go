package saramagroup_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A saslGateway is a dialer that demands SASL PLAIN in version 0, which the
// in-process cluster lacks, before it connects a client to the broker.
type saslGateway struct {
	t         *testing.T
	next      conn.Dialer
	handshake bool
}

func (g saslGateway) Dial(network, addr string) (net.Conn, error) {
	broker, err := g.next.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		defer broker.Close()
		if !g.authenticate(server) {
			return
		}
		go func() {
			_, _ = io.Copy(server, broker) // ends when either side closes
			_ = server.Close()
		}()
		_, _ = io.Copy(broker, server)
	}()
	return client, nil
}

// authenticate reports whether the client has logged in. A client may hang up,
// but any other frame than the expected one fails the test.
func (g saslGateway) authenticate(c net.Conn) bool {
	if g.handshake {
		request, ok := g.expect(c, "\x00\x11\x00\x00") // the key and the version of SaslHandshake
		if !ok {
			return false
		}
		correlation := slices.Clone(request[4:8])
		writeFrame(c, kmsg.NewPtrSASLHandshakeResponse().AppendTo(correlation))
	}
	_, ok := g.expect(c, "\x00user\x00secret")
	if ok {
		writeFrame(c, nil)
	}
	return ok
}

func (g saslGateway) expect(c net.Conn, prefix string) (frame []byte, ok bool) {
	var size uint32
	err := binary.Read(c, binary.BigEndian, &size)
	if err != nil {
		return nil, false
	}
	frame = make([]byte, size)
	_, err = io.ReadFull(c, frame)
	if err != nil {
		return nil, false
	}
	ok = len(frame) >= len(prefix) && string(frame[:len(prefix)]) == prefix
	if !ok {
		g.t.Errorf("frame = %q, want the prefix %q", frame, prefix)
	}
	return frame, ok
}

func writeFrame(c net.Conn, body []byte) {
	size := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	_, _ = c.Write(append(size, body...)) // the next read fails too
}

func useSASL(c *sarama.Config, version int16) {
	login := &c.Net.SASL
	login.Enable = true
	login.Version = version
	login.User = "user"
	login.Password = "secret"
	c.ApiVersionsRequest = false // Sarama requires this for version 0
}

func TestSASLVersion0(t *testing.T) {
	for _, handshake := range []bool{true, false} {
		inClassicGroups(t, fmt.Sprint("handshake ", handshake), func(t *testing.T, options *saramagroup.Options) {
			r := newRig(t, embeddedCluster(t), options, 1)
			r.produce(0, 3)
			r.adjust = func(c *sarama.Config) {
				useSASL(c, sarama.SASLHandshakeV0)
				gateway := saslGateway{t, conn.DialerOf(c), handshake}
				c.Net.SASL.Handshake = handshake
				c.Net.Proxy.Enable = true
				c.Net.Proxy.Dialer = gateway
			}
			r.expectRecords(3)
		})
	}
}

func TestSASLFollowsThePinnedVersion(t *testing.T) {
	inClassicGroups(t, "1.0", func(t *testing.T, options *saramagroup.Options) {
		r := newMockRig(t, options, mockCase{
			config: func(c *sarama.Config) {
				useSASL(c, sarama.SASLHandshakeV1)
				c.Version = sarama.V1_0_0_0
			},
			handlers: func(r *rig, h mockHandlers) {
				h["SaslHandshakeRequest"] = sarama.NewMockSaslHandshakeResponse(r)
				h["SaslAuthenticateRequest"] = sarama.NewMockSaslAuthenticateResponse(r)
			},
		})
		r.expectRecords(3)
		if got := r.versions()["SaslAuthenticateRequest"]; got != 0 {
			t.Errorf("version of SaslAuthenticate = %d, want 0", got)
		}
	})
}
