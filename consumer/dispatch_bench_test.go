package consumer_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log/slog"
	"net"
	"sync"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

const tailPartitions = 48

// BenchmarkTail measures the fixed cost of a batch, from the response's bytes
// to the handler. One operation is a batch of one record. Each response has one
// for every partition.
func BenchmarkTail(b *testing.B) {
	record := kmsg.Record{
		Key: []byte("customer-1234"), Value: make([]byte, 500),
		Headers: []kmsg.Header{{Key: "traceparent", Value: make([]byte, 55)}},
	}
	b.Run("Run", func(b *testing.B) { benchmarkDispatch(b, consumer.Config{}, record, 1) })
	b.Run("Workers", func(b *testing.B) { benchmarkDispatch(b, consumer.Config{Workers: 32}, record, 1) })
}

// BenchmarkReuse measures what ReuseMessages saves. One operation is a record,
// in a batch of 400.
func BenchmarkReuse(b *testing.B) {
	for _, size := range []int{100, 1024} {
		for _, reuse := range []bool{false, true} {
			b.Run(fmt.Sprintf("bytes=%d/reuse=%v", size, reuse), func(b *testing.B) {
				benchmarkDispatch(b, consumer.Config{ReuseMessages: reuse}, kmsg.Record{Value: make([]byte, size)}, 400)
			})
		}
	}
}

// benchmarkDispatch delivers batches that have the record n times.
func benchmarkDispatch(b *testing.B, cfg consumer.Config, record kmsg.Record, n int64) {
	cluster, err := embedded.Start(b.Context(), embedded.Options{Brokers: 1})
	if err != nil {
		b.Fatal(err)
	}
	defer cluster.Close()
	err = cluster.Create(b.Context(), embedded.Topic{Name: "t", Partitions: tailPartitions})
	if err != nil {
		b.Fatal(err)
	}

	broker := &tailBroker{next: make(chan int64), named: map[int32]bool{}, record: record, records: n}
	conf := sarama.NewConfig()
	conf.Version = sarama.V3_1_0_0
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = broker
	cfg.Brokers = cluster.Addrs()
	cfg.Group = "g"
	cfg.Topics = []string{"t"}
	cfg.Sarama = conf
	cfg.Logger = slog.New(slog.DiscardHandler)
	c, err := consumer.New(cfg)
	if err != nil {
		b.Fatal(err)
	}

	var running, unhandled sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	defer close(broker.next)
	running.Go(func() {
		err := c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
			if m.Offset%n == n-1 {
				unhandled.Done()
			}
			return nil
		})
		if err != nil {
			b.Error(err)
		}
	})

	respond := func(offset int64) {
		unhandled.Add(tailPartitions)
		broker.next <- offset
		unhandled.Wait()
	}
	respond(0)

	b.ReportAllocs()
	for i := int64(0); b.Loop(); i++ {
		if i%(n*tailPartitions) == 0 {
			respond(n + i/tailPartitions)
		}
	}
}

// A tailBroker is a dialer. Once a fetch session has all partitions, it
// responds in the broker's place, without allocating.
type tailBroker struct {
	next    chan int64 // the offset of the next response's records
	record  kmsg.Record
	records int64 // in each batch

	mu       sync.Mutex
	named    map[int32]bool
	topic    [16]byte
	response []byte
	offsets  []int // where the response has each high watermark, and then each batch's offset
}

func (t *tailBroker) Dial(network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(context.Background(), network, addr)
	return &tailConn{Conn: c, broker: t}, err
}

// takes reports whether the tailBroker responds to a request.
func (t *tailBroker) takes(raw []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isFetch := kmsg.Key(binary.BigEndian.Uint16(raw[4:])) == kmsg.Fetch
	if !isFetch || t.response != nil {
		return isFetch
	}

	q := kmsg.FetchRequest{Version: int16(binary.BigEndian.Uint16(raw[6:]))}
	header := 14 + binary.BigEndian.Uint16(raw[12:]) + 1 // with the client id and no tags
	if q.ReadFrom(raw[header:]) != nil || q.SessionEpoch < 0 {
		return false
	}

	// A session's requests name only the partitions that are new or changed.
	if len(t.named) == tailPartitions {
		t.encode(&q)
		return true
	}
	for _, topic := range q.Topics {
		t.topic = topic.TopicID
		for _, p := range topic.Partitions {
			t.named[p.Partition] = true
		}
	}
	return false
}

// encode prepares the response, and notes where its offsets are.
func (t *tailBroker) encode(q *kmsg.FetchRequest) {
	const placeholder = "[offset]"
	offset := int64(binary.BigEndian.Uint64([]byte(placeholder)))
	topic := kmsg.FetchResponseTopic{Topic: "t", TopicID: t.topic}
	for i := range int32(tailPartitions) {
		p := kmsg.NewFetchResponseTopicPartition()
		p.Partition = i
		p.HighWatermark = offset
		p.RecordBatches = t.batch(offset)
		topic.Partitions = append(topic.Partitions, p)
	}

	r := kmsg.FetchResponse{Version: q.Version, SessionID: q.SessionID, Topics: []kmsg.FetchResponseTopic{topic}}
	t.response = r.AppendTo(make([]byte, 9)) // after the size, the correlation id and no tags
	binary.BigEndian.PutUint32(t.response, uint32(len(t.response)-4))

	for i := range t.response {
		if bytes.HasPrefix(t.response[i:], []byte(placeholder)) {
			t.offsets = append(t.offsets, i)
		}
	}
}

// batch returns an encoded record batch.
func (t *tailBroker) batch(offset int64) []byte {
	batch := kmsg.RecordBatch{FirstOffset: offset, Magic: 2, ProducerID: -1, NumRecords: int32(t.records)}
	for i := range batch.NumRecords {
		r := t.record
		r.OffsetDelta = i
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
		batch.LastOffsetDelta = i
	}

	raw := batch.AppendTo(nil)
	batch.Length = int32(len(raw) - 12)
	batch.CRC = int32(crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}

// A tailConn passes on the requests that its [tailBroker] does not take.
type tailConn struct {
	net.Conn
	broker *tailBroker
	unread bytes.Reader
}

func (c *tailConn) Write(request []byte) (int, error) {
	t := c.broker
	if !t.takes(request) {
		return c.Conn.Write(request)
	}
	offset, open := <-t.next
	if !open {
		return 0, net.ErrClosed
	}

	copy(t.response[4:8], request[8:]) // the correlation id
	for i := 0; i < len(t.offsets); i += 2 {
		binary.BigEndian.PutUint64(t.response[t.offsets[i]:], uint64(offset+t.records))
		binary.BigEndian.PutUint64(t.response[t.offsets[i+1]:], uint64(offset))
	}
	c.unread.Reset(t.response)
	return len(request), nil
}

func (c *tailConn) Read(b []byte) (int, error) {
	if c.unread.Len() > 0 {
		return c.unread.Read(b)
	}
	return c.Conn.Read(b)
}
