package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

type versionRange struct{ min, max int16 }

// A release pairs a request version with the Kafka release that introduced it.
type release struct {
	kafka   sarama.KafkaVersion
	version int16
}

// releases lists the request versions that this module supports, oldest first.
// A version is used only if sarama.Config.Version is at least its Kafka
// release.
var releases = map[kmsg.Key][]release{
	kmsg.ApiVersions: {{sarama.V0_10_0_0, 0}, {sarama.V2_4_0_0, 3}},
	kmsg.Fetch: {
		{sarama.V0_11_0_0, 4}, {sarama.V2_1_0_0, 10}, {sarama.V2_3_0_0, 11}, {sarama.V2_7_0_0, 12},
		{sarama.V3_1_0_0, 13}, {sarama.V3_5_0_0, 15}, {sarama.V3_7_0_0, 16}, {sarama.V3_9_0_0, 17},
		{sarama.V4_1_0_0, 18},
	},
	kmsg.Produce: {{sarama.V0_11_0_0, 3}, {sarama.V2_4_0_0, 8}, {sarama.V2_8_0_0, 9}},
	kmsg.ListOffsets: {
		{sarama.V0_11_0_0, 2}, {sarama.V2_1_0_0, 4}, {sarama.V2_2_0_0, 5}, {sarama.V2_8_0_0, 6}, {sarama.V3_0_0_0, 7},
		{sarama.V3_5_0_0, 8}, {sarama.V3_9_0_0, 9}, {sarama.V4_0_0_0, 10}, {sarama.V4_2_0_0, 11},
	},
	kmsg.Metadata: {
		{sarama.V0_11_0_0, 4}, {sarama.V2_1_0_0, 7}, {sarama.V2_3_0_0, 8}, {sarama.V2_4_0_0, 9}, {sarama.V2_8_0_0, 11},
		{sarama.V3_1_0_0, 12}, {sarama.V4_0_0_0, 13},
	},
	// Before version 3, this request needs a cluster ACL, which consumers lack.
	kmsg.OffsetForLeaderEpoch: {{sarama.V2_3_0_0, 3}, {sarama.V2_8_0_0, 4}},
	// Kafka-compatible brokers may offer only older versions of the group
	// requests. JoinGroup is limited to version 8. With version 9, a restarted
	// static leader cannot detect that it has replaced its previous instance.
	kmsg.FindCoordinator: {{sarama.V0_11_0_0, 1}, {sarama.V2_4_0_0, 3}},
	kmsg.JoinGroup:       {{sarama.V0_11_0_0, 2}, {sarama.V2_4_0_0, 6}, {sarama.V2_5_0_0, 7}, {sarama.V3_2_0_0, 8}},
	kmsg.SyncGroup:       {{sarama.V0_11_0_0, 1}, {sarama.V2_4_0_0, 4}, {sarama.V2_5_0_0, 5}},
	kmsg.Heartbeat:       {{sarama.V0_11_0_0, 1}, {sarama.V2_4_0_0, 4}},
	kmsg.LeaveGroup:      {{sarama.V0_11_0_0, 1}, {sarama.V2_4_0_0, 4}, {sarama.V3_2_0_0, 5}},
	kmsg.DescribeGroups:  {{sarama.V0_11_0_0, 1}, {sarama.V2_4_0_0, 5}},
	kmsg.OffsetCommit:    {{sarama.V0_11_0_0, 3}, {sarama.V2_4_0_0, 8}, {sarama.V3_6_0_0, 9}, {sarama.V4_2_0_0, 10}},
	kmsg.OffsetFetch: {
		{sarama.V0_11_0_0, 3}, {sarama.V2_4_0_0, 6}, {sarama.V2_5_0_0, 7}, {sarama.V3_0_0_0, 8}, {sarama.V3_7_0_0, 9},
		{sarama.V4_2_0_0, 10},
	},
	// The newest versions of these, and of Produce, belong to the second
	// transaction protocol (KIP-890).
	kmsg.TxnOffsetCommit:    {{sarama.V0_11_0_0, 0}, {sarama.V2_5_0_0, 3}},
	kmsg.InitProducerID:     {{sarama.V0_11_0_0, 0}, {sarama.V2_5_0_0, 3}, {sarama.V2_7_0_0, 4}},
	kmsg.AddPartitionsToTxn: {{sarama.V0_11_0_0, 0}, {sarama.V2_0_0_0, 1}, {sarama.V2_8_0_0, 3}},
	kmsg.AddOffsetsToTxn:    {{sarama.V0_11_0_0, 0}, {sarama.V2_0_0_0, 1}, {sarama.V2_8_0_0, 3}},
	kmsg.EndTxn:             {{sarama.V0_11_0_0, 0}, {sarama.V2_0_0_0, 1}, {sarama.V2_8_0_0, 3}},
	// Version 0 of this heartbeat was a preview.
	kmsg.ConsumerGroupHeartbeat: {{sarama.V4_0_0_0, 1}},
	kmsg.ConsumerGroupDescribe:  {{sarama.V3_7_0_0, 0}},
}

// allowed returns those of a request's versions that a Kafka release has. If
// there is none, the maximum is -1.
func allowed(list []release, kafka sarama.KafkaVersion) versionRange {
	r := versionRange{math.MaxInt16, -1}
	for _, release := range list {
		r.min = min(r.min, release.version)
		if kafka.IsAtLeast(release.kafka) {
			r.max = release.version
		}
	}
	return r
}

// Version returns the newest version of a request that the broker and the
// configuration allow, or -1 if there is none.
func (c *Conn) Version(key kmsg.Key) int16 {
	if LenientVersions(c.conf) {
		return c.saramaVersion(key)
	}
	return c.agree(key, allowed(releases[key], c.conf.Version))
}

// agree returns the newest of our versions that the broker offers, or -1.
func (c *Conn) agree(key kmsg.Key, ours versionRange) int16 {
	theirs, ok := c.versions[key.Int16()]
	if version := min(ours.max, theirs.max); ok && version >= max(ours.min, theirs.min) {
		return version
	}
	return -1
}

// negotiate asks the broker which request versions it supports.
func (c *Conn) negotiate(timeout time.Duration) error {
	request := kmsg.NewPtrApiVersionsRequest()
	request.Version = max(0, allowed(releases[kmsg.ApiVersions], c.conf.Version).max)
	request.ClientSoftwareName, request.ClientSoftwareVersion = "assignkit", "1"

	body, err := c.roundTrip(request, timeout)
	if len(body.fields) >= 2 && sarama.KError(binary.BigEndian.Uint16(body.fields)) == sarama.ErrUnsupportedVersion {
		request.Version = 0 // every broker supports version 0
		body, err = c.roundTrip(request, timeout)
	}
	if err != nil {
		return err
	}

	response := kmsg.ApiVersionsResponse{Version: request.Version}
	if err := response.ReadFrom(body.fields); err != nil {
		return fmt.Errorf("malformed ApiVersions response: %w", err)
	}
	if response.ErrorCode != 0 {
		return sarama.KError(response.ErrorCode)
	}

	c.versions = make(map[int16]versionRange, len(response.ApiKeys))
	for _, k := range response.ApiKeys {
		c.versions[k.ApiKey] = versionRange{k.MinVersion, k.MaxVersion}
	}
	return nil
}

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
