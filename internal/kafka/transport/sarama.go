package transport

import (
	"errors"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// saramaReleases lists the requests that Sarama's consumer group sends, with
// the version that it picks for each sarama.Config.Version.
var saramaReleases = map[kmsg.Key][]release{
	kmsg.Fetch: {
		{sarama.V0_10_2_0, 3}, {sarama.V0_11_0_0, 5}, {sarama.V1_0_0_0, 6}, {sarama.V1_1_0_0, 7}, {sarama.V2_0_0_0, 8},
		{sarama.V2_1_0_0, 10}, {sarama.V2_3_0_0, 11}, {sarama.V2_7_0_0, 12},
	},
	kmsg.ListOffsets: {
		{sarama.V0_10_2_0, 1}, {sarama.V0_11_0_0, 2}, {sarama.V2_0_0_0, 3}, {sarama.V2_1_0_0, 4}, {sarama.V2_2_0_0, 5},
		{sarama.V2_8_0_0, 6},
	},
	kmsg.Metadata: {
		{sarama.V0_10_2_0, 2}, {sarama.V0_11_0_0, 4}, {sarama.V1_0_0_0, 5}, {sarama.V2_0_0_0, 6}, {sarama.V2_1_0_0, 7},
		{sarama.V2_3_0_0, 8}, {sarama.V2_4_0_0, 9}, {sarama.V2_8_0_0, 11},
	},
	kmsg.FindCoordinator: {{sarama.V0_10_2_0, 0}, {sarama.V0_11_0_0, 1}, {sarama.V2_0_0_0, 2}, {sarama.V2_4_0_0, 3}},
	kmsg.DescribeGroups:  {{sarama.V0_10_2_0, 0}, {sarama.V2_4_0_0, 5}},
	kmsg.JoinGroup: {
		{sarama.V0_10_2_0, 1}, {sarama.V0_11_0_0, 2}, {sarama.V2_0_0_0, 3}, {sarama.V2_2_0_0, 4}, {sarama.V2_3_0_0, 5},
		{sarama.V2_4_0_0, 6}, {sarama.V2_5_0_0, 7}, {sarama.V3_2_0_0, 8},
	},
	kmsg.SyncGroup: {
		{sarama.V0_10_2_0, 0}, {sarama.V0_11_0_0, 1}, {sarama.V2_0_0_0, 2}, {sarama.V2_3_0_0, 3}, {sarama.V2_4_0_0, 4},
		{sarama.V2_5_0_0, 5},
	},
	kmsg.Heartbeat: {
		{sarama.V0_10_2_0, 0}, {sarama.V0_11_0_0, 1}, {sarama.V2_0_0_0, 2}, {sarama.V2_3_0_0, 3}, {sarama.V2_4_0_0, 4},
	},
	kmsg.LeaveGroup: {
		{sarama.V0_10_2_0, 0}, {sarama.V0_11_0_0, 1}, {sarama.V2_0_0_0, 2}, {sarama.V2_4_0_0, 4}, {sarama.V3_2_0_0, 5},
	},
	kmsg.OffsetCommit: {
		{sarama.V0_10_2_0, 2}, {sarama.V0_11_0_0, 3}, {sarama.V2_0_0_0, 4}, {sarama.V2_1_0_0, 6}, {sarama.V2_3_0_0, 7},
		{sarama.V2_4_0_0, 8},
	},
	kmsg.OffsetFetch: {
		{sarama.V0_10_2_0, 2}, {sarama.V0_11_0_0, 3}, {sarama.V2_0_0_0, 4}, {sarama.V2_1_0_0, 5}, {sarama.V2_4_0_0, 6},
		{sarama.V2_5_0_0, 7}, {sarama.V3_0_0_0, 8},
	},
}

// LenientVersions reports whether conf's dialer is a [Pin] with LenientVersions
// set.
func LenientVersions(conf *sarama.Config) bool {
	pin, pinned := conf.Net.Proxy.Dialer.(*Pin)
	return pinned && pin.LenientVersions
}

// saramaVersion is [Conn.Version] under the rules of [Pin.LenientVersions].
func (c *Conn) saramaVersion(key kmsg.Key) int16 {
	ours := allowed(saramaReleases[key], c.conf.Version)
	if len(c.versions) == 0 {
		return ours.max
	}

	if c.hasClusterID {
		kafka := c.conf.Version
		if kafka == sarama.DefaultVersion {
			kafka = sarama.MaxVersion
		}
		own := allowed(releases[key], kafka)
		ours = versionRange{min(ours.min, own.min), max(ours.max, own.max)}
	}
	return c.agree(key, ours)
}

// negotiateLeniently sends ApiVersions if the configuration asks for it. As in
// Sarama, the connection stays in use if no response arrives, because a mock
// ignores requests for which it has no handler. A broker that is only slow
// responds late, which fails the next request.
func (c *Conn) negotiateLeniently(pin *Pin, timeout time.Duration) error {
	if !c.conf.ApiVersionsRequest || pin.ignoresVersions.Load() {
		return nil
	}

	err := c.negotiate(timeout)
	c.versionsIgnored = errors.Is(err, conn.ErrSilent) && pin.ClusterID() == ""
	if c.versionsIgnored {
		return nil
	}
	return err
}
