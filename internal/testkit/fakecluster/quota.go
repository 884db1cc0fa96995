package fakecluster

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// quotaWindow is the time over which brokers average a client's rate. Kafka's
// default is eleven one-second samples.
const quotaWindow = 11 * time.Second

// A sample is the size of one fetch response.
type sample struct {
	at    time.Time
	bytes int
}

// limitToQuota caps a request's MaxBytes and MinBytes at the size that the
// quota allows in one window. A larger response would be throttled forever.
func (b *broker) limitToQuota(r *kmsg.FetchRequest) {
	if quota := b.cluster.quota; quota > 0 {
		r.MaxBytes = min(r.MaxBytes, int32(quota)*int32(quotaWindow/time.Second-1))
		r.MinBytes = min(r.MinBytes, r.MaxBytes)
	}
}

// throttle returns the milliseconds that a client must wait if the response
// exceeds its quota. Otherwise it counts the response and returns 0.
func (b *broker) throttle(client *Client, response *kmsg.FetchResponse) int32 {
	quota := b.cluster.quota
	if quota == 0 {
		return 0
	}
	b.usage[client] = slices.DeleteFunc(b.usage[client], func(s sample) bool { return time.Since(s.at) >= quotaWindow })
	size := len(response.AppendTo(nil))
	total := size
	for _, s := range b.usage[client] {
		total += s.bytes
	}
	if millis := int64(total)*1000/int64(quota) - quotaWindow.Milliseconds(); millis > 0 {
		client.traffic.Throttled++
		return int32(millis)
	}
	b.usage[client] = append(b.usage[client], sample{time.Now(), size})
	return 0
}
