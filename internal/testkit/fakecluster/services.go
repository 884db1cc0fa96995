package fakecluster

import "github.com/twmb/franz-go/pkg/kmsg"

// A Service is a Kafka-compatible broker that the cluster imitates. The
// imitations follow source code, manuals and bug reports, and none was compared
// with the service itself. None has the consumer protocol (KIP-848).
type Service string

// Values of [Service].
const (
	Kafka Service = ""

	// Redpanda, as of 2024, has no topic ids. Its coordinator asks a restarted
	// static leader for an assignment, and ignores the result. It closes the
	// connection on a waiting member's second JoinGroup. Between JoinGroup and
	// SyncGroup, heartbeats get REBALANCE_IN_PROGRESS.
	Redpanda Service = "Redpanda"

	// EventHubs has no topic ids in its metadata, and every leader epoch is -1.
	// Commit metadata is limited to 1,024 bytes.
	EventHubs Service = "EventHubs"

	// Diskless brokers, such as WarpStream and Inkless, all serve every
	// partition. The leader in the metadata only steers clients, and its epoch
	// is always 0.
	Diskless Service = "Diskless"
)

// Services lists the imitated services.
var Services = []Service{Redpanda, EventHubs, Diskless}

// ceilings holds the highest request versions, where they are below Kafka's.
var ceilings = map[Service]map[kmsg.Key]int16{
	Redpanda: {
		kmsg.Metadata: 8, kmsg.Fetch: 11, kmsg.JoinGroup: 6, kmsg.OffsetCommit: 8, kmsg.OffsetFetch: 7,
		kmsg.ConsumerGroupHeartbeat: -1, kmsg.ConsumerGroupDescribe: -1,
	},
	EventHubs: {
		kmsg.ApiVersions: 3, kmsg.Metadata: 9, kmsg.OffsetCommit: 9, kmsg.OffsetFetch: 9,
		kmsg.ConsumerGroupHeartbeat: -1, kmsg.ConsumerGroupDescribe: -1,
	},
	Diskless: {
		kmsg.OffsetForLeaderEpoch: -1, kmsg.OffsetCommit: 9, kmsg.OffsetFetch: 9,
		kmsg.ConsumerGroupHeartbeat: -1, kmsg.ConsumerGroupDescribe: -1,
	},
}

// HasTopicIDs reports whether the service's metadata has topic ids. Only
// [Kafka] also accepts them in commits.
func (s Service) HasTopicIDs() bool { return s == Kafka || s == Diskless }

// replicates reports whether brokers keep their own copies of a log. If not,
// there are no followers, and an election neither starts a leader epoch nor
// loses records.
func (s Service) replicates() bool { return s == Kafka || s == Redpanda }

func (s Service) firstEpoch() int32 {
	if s == EventHubs {
		return -1
	}
	return 0
}

func (s Service) maxMetadata() int {
	if s == EventHubs {
		return 1024
	}
	return 4096
}
