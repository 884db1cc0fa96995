package dropin

import (
	"errors"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A patience is the most that Sarama spends on a failing request: its attempts,
// and its sleep between them. Both are floats, as a retry count may be MaxInt.
type patience struct{ attempts, seconds float64 }

// offsetsTopicWait is how many seconds Sarama sleeps after each lookup of the
// coordinator while __consumer_offsets has no leader.
const offsetsTopicWait = 2

// longestBackoff is the most seconds between two of the member's attempts.
const longestBackoff = 1.2

// patienceFor returns when to report a failing request. The parameter joining
// is true before a session. An error that may pass comes no sooner than with
// Sarama, and a denial no later.
func patienceFor(config *sarama.Config, key kmsg.Key, err error, joining bool) patience {
	p := saramaPatience(config, key, err, joining)
	if errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
		return patience{attempts: 1, seconds: p.seconds - longestBackoff}
	}
	return p
}

// saramaPatience follows Sarama's nested retries.
func saramaPatience(config *sarama.Config, key kmsg.Key, err error, joining bool) patience {
	join, metadata := &config.Consumer.Group.Rebalance.Retry, &config.Metadata.Retry
	lookup := metadataPatience(config)
	heartbeats := patience{lookup.attempts, float64(metadata.Max) * metadata.Backoff.Seconds()}
	joins := patience{float64(join.Max) + 1, float64(join.Max) * join.Backoff.Seconds()}

	switch {
	case key == kmsg.OffsetFetch: // the member may send it first, and then meets the trouble of Sarama's join
		return patience{max(joins.attempts, lookup.attempts), joins.seconds + lookup.seconds}
	case key == kmsg.Heartbeat, key == kmsg.ConsumerGroupHeartbeat && !joining:
		return heartbeats
	case key != kmsg.FindCoordinator:
		return joins
	case !joining:
		return patience{heartbeats.attempts, heartbeats.seconds + heartbeats.attempts*lookup.seconds}
	}

	if errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable) {
		lookup.seconds += lookup.attempts * (offsetsTopicWait + lookup.seconds)
	}
	if join.Max == 0 {
		return lookup
	}
	lookups := joins.attempts + 1
	return patience{lookups * lookup.attempts, lookups*lookup.seconds + joins.attempts*join.Backoff.Seconds()}
}

// mostBackoffs limits the calls of a backoff function. Later retries count like
// the last of those.
const mostBackoffs = 1000

// metadataPatience is that of a request which Metadata.Retry governs.
func metadataPatience(config *sarama.Config) patience {
	retries := config.Metadata.Retry.Max
	p := patience{attempts: float64(retries) + 1}
	var last float64
	for n := range min(retries, mostBackoffs) {
		last = metadataBackoff(config, n, retries).Seconds()
		p.seconds += last
	}
	p.seconds += last * float64(max(0, retries-mostBackoffs))
	return p
}

func metadataBackoff(config *sarama.Config, retry, most int) time.Duration {
	if backoff := config.Metadata.Retry.BackoffFunc; backoff != nil {
		return backoff(retry, most)
	}
	return config.Metadata.Retry.Backoff
}
