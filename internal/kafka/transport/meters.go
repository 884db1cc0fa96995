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
	fetchSize                          metrics.Histogram
}

func newMeters(r metrics.Registry) meters {
	meter := func(name string) metrics.Meter { return metrics.GetOrRegisterMeter(name, r) }
	histogram := func(name string) metrics.Histogram {
		return r.GetOrRegister(name, func() metrics.Histogram {
			return metrics.NewHistogram(metrics.NewExpDecaySample(1028, 0.015)) // as Sarama samples
		}).(metrics.Histogram)
	}
	return meters{
		registry: r, requests: meter("request-rate"), responses: meter("response-rate"),
		bytesOut: meter("outgoing-byte-rate"), bytesIn: meter("incoming-byte-rate"),
		requestSize: histogram("request-size"), responseSize: histogram("response-size"),
		latency: histogram("request-latency-in-ms"), inFlight: metrics.GetOrRegisterCounter("requests-in-flight", r),
		fetches: meter("consumer-fetch-rate"), fetchSize: histogram("consumer-fetch-response-size"),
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

// CountFetch counts a fetch request for a topic. The caller does this, because
// a request may name its topics by id, or leave them to its session.
func (c *Conn) CountFetch(topic string) {
	name := "consumer-fetch-rate-for-topic-" + strings.ReplaceAll(topic, ".", "_")
	metrics.GetOrRegisterMeter(name, c.meters.registry).Mark(1)
}
