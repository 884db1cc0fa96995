package pipe

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/strategy"
)

// The sample files in testdata are the encodings of these values.
var (
	greeting = &Greeting{Protocol: "cooperative-sticky", Cooperative: true, Polls: true}
	classic  = &Request{
		Kind: Classic, Timeout: 5 * time.Second, Group: "g",
		Topics: []Topic{
			{Name: "orders", Partitions: 2, Racks: [][]string{{"a", "b"}, {"b"}}},
			{Name: "payments", Partitions: 1},
		},
		Members: []Member{
			{
				ID: "m1", InstanceID: "gold-1", Rack: "a", Generation: 7, Subscribed: []int32{0, 1},
				Owned: []Partitions{{0, []int32{0, 1}}}, UserData: []byte{1, 2, 3},
			},
			{ID: "m2", Generation: -1, Subscribed: []int32{0}},
		},
	}
	broker = &Request{
		Kind: Broker, Timeout: 500 * time.Millisecond,
		Topics: []Topic{{ID: [16]byte{7: 1, 15: 2}, Partitions: 2, Racks: [][]string{{"a"}, {"b"}}}},
		Members: []Member{{
			ID: "m1", InstanceID: "gold-1", Rack: "a", Generation: -1, Subscribed: []int32{0},
			Owned: []Partitions{{0, []int32{1}}},
		}},
	}
	response = &Response{Warning: "careful", Degraded: true, Members: []Assignment{
		{Partitions: []Partitions{{0, []int32{0}}, {1, []int32{0}}}, UserData: []byte{4, 5}},
		{Partitions: []Partitions{{0, []int32{1}}}},
	}}
	failure = &Response{Error: "it failed"}
)

func TestSamples(t *testing.T) {
	golden.Check(t, "testdata/greeting.bin", greeting.Encode())
	for name, want := range map[string]*Request{"request-classic": classic, "request-broker": broker} {
		golden.Check(t, "testdata/"+name+".bin", want.Encode())
		got, err := DecodeRequest(want.Encode()[4:])
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	for name, want := range map[string]*Response{"response": response, "response-error": failure} {
		golden.Check(t, "testdata/"+name+".bin", want.Encode())
		if got, err := DecodeResponse(want.Encode()[4:], classic); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestMemberRequest(t *testing.T) {
	q := &MemberRequest{
		Kind: Assigned, Timeout: time.Second, Labels: []string{"a=b"}, Capacity: 2, Conversion: "auto", Rack: "r",
		Topics: []string{"t"}, Group: "g", Member: "m", Generation: 7, UserData: []byte{},
		Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{1}}},
	}
	golden.Check(t, "testdata/request-member.bin", q.Encode())
	body := q.Encode()[4:]
	if got, err := DecodeMemberRequest(body); err != nil || !reflect.DeepEqual(got, q) {
		t.Errorf("got %+v, %v", got, err)
	}
	for n := range body {
		if _, err := DecodeMemberRequest(body[:n]); err == nil {
			t.Errorf("a request of %d bytes was accepted", n)
		}
	}
}

func TestTruncated(t *testing.T) {
	message := classic.Encode()
	for n := range message {
		if _, err := Read(bytes.NewReader(message[:n])); err == nil || errors.Is(err, io.EOF) != (n == 0) {
			t.Errorf("Read of %d bytes: %v", n, err)
		}
		if _, err := DecodeRequest(message[4:max(4, n)]); err == nil {
			t.Errorf("a request of %d bytes was accepted", n)
		}
	}
	_, err := Read(strings.NewReader("hello\n"))
	if err == nil || !strings.Contains(err.Error(), "does not start a message") {
		t.Errorf("Read of text: %v", err)
	}
}

func TestInvalidRequests(t *testing.T) {
	for want, q := range map[string]Request{
		"unknown kind 3":    {Kind: 3, Timeout: time.Second},
		"the timeout is 0s": {Kind: Broker},
		"topic index 0":     {Kind: Broker, Timeout: time.Second, Members: []Member{{Subscribed: []int32{0}}}},
		"topic index -1":    {Kind: Broker, Timeout: time.Second, Members: []Member{{Owned: []Partitions{{-1, nil}}}}},
	} {
		if _, err := DecodeRequest(q.Encode()[4:]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func FuzzDecodeRequest(f *testing.F) {
	f.Add(classic.Encode()[4:])
	f.Add(broker.Encode()[4:])
	f.Fuzz(func(t *testing.T, body []byte) {
		q, err := DecodeRequest(body)
		if err != nil {
			return
		}
		if again, err := DecodeRequest(q.Encode()[4:]); err != nil || !reflect.DeepEqual(again, q) {
			t.Fatalf("%+v came back as %+v, %v", q, again, err)
		}
	})
}
