package transport

import (
	"strconv"
	"strings"
	"time"

	"github.com/rcrowley/go-metrics"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// meters count traffic in sarama.Config.MetricRegistry, under Sarama's names.
type meters struct {
	registry                           metrics.Registry
	requests, responses                metrics.Meter
	bytesOut, bytesIn                  metrics.Meter
	requestSize, responseSize, latency metrics.Histogram
	inFlight                           metrics.Counter
	fetches                            metrics.Meter
	fetchSize, batchSize               metrics.Histogram
}

func newMeters(r metrics.Registry) meters {
	meter := func(name string) metrics.Meter { return metrics.GetOrRegisterMeter(name, r) }
	histogram := func(name string) metrics.Histogram {
		return r.GetOrRegister(name, func() metrics.Histogram {
			return metrics.NewHistogram(metrics.NewExpDecaySample(1028, 0.015)) // the same parameters as in Sarama
		}).(metrics.Histogram)
	}
	return meters{
		registry: r, requests: meter("request-rate"), responses: meter("response-rate"),
		bytesOut: meter("outgoing-byte-rate"), bytesIn: meter("incoming-byte-rate"),
		requestSize: histogram("request-size"), responseSize: histogram("response-size"),
		latency: histogram("request-latency-in-ms"), inFlight: metrics.GetOrRegisterCounter("requests-in-flight", r),
		fetches: meter("consumer-fetch-rate"), fetchSize: histogram("consumer-fetch-response-size"),
		batchSize: histogram("consumer-batch-size"),
	}
}

// sent counts a request, and returns the function that counts its response.
func (m *meters) sent(key int16, size int) (received func(bodySize int)) {
	m.requests.Mark(1)
	m.bytesOut.Mark(int64(size))
	m.requestSize.Update(int64(size))
	m.inFlight.Inc(1)
	metrics.GetOrRegisterMeter("protocol-requests-rate-"+strconv.Itoa(int(key)), m.registry).Mark(1)
	if key == kmsg.Fetch.Int16() {
		m.fetches.Mark(1)
	}

	began := time.Now()
	return func(bodySize int) {
		const header = 8
		m.inFlight.Dec(1)
		m.latency.Update(time.Since(began).Milliseconds())
		if bodySize > 0 {
			m.responses.Mark(1)
			m.bytesIn.Mark(int64(header + bodySize))
			m.responseSize.Update(int64(header + bodySize))
		}
	}
}

// CountFetch counts a fetch request for a topic. The caller must report the
// topic, because a request may name topics by id, or omit them in a fetch
// session.
func (c *Conn) CountFetch(topic string) {
	name := "consumer-fetch-rate-for-topic-" + strings.ReplaceAll(topic, ".", "_")
	metrics.GetOrRegisterMeter(name, c.meters.registry).Mark(1)
}

// CountBrokerFetch counts a fetch request to a broker. The caller does this,
// because a connection does not know its broker's id.
func (c *Conn) CountBrokerFetch(node int32) {
	metrics.GetOrRegisterMeter("consumer-fetch-rate-for-broker-"+strconv.Itoa(int(node)), c.meters.registry).Mark(1)
}

// CountRecords counts the records of one partition in a fetch response.
func (c *Conn) CountRecords(n int64) { c.meters.batchSize.Update(n) }

// CountJoin counts a JoinGroup request. As in Sarama, any error code is a
// failure, even MEMBER_ID_REQUIRED.
func (c *Conn) CountJoin(group string, failed bool) { c.meters.attempt("join", group, failed) }

// CountSync counts a SyncGroup request.
func (c *Conn) CountSync(group string, failed bool) { c.meters.attempt("sync", group, failed) }

// attempt counts a group request. It always registers the failure counter, so
// that the counter reads 0 before the first failure.
func (m *meters) attempt(request, group string, failed bool) {
	metrics.GetOrRegisterCounter("consumer-group-"+request+"-total-"+group, m.registry).Inc(1)
	failures := metrics.GetOrRegisterCounter("consumer-group-"+request+"-failed-"+group, m.registry)
	if failed {
		failures.Inc(1)
	}
}
