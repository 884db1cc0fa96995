package saramagroup_test

import (
	"maps"
	"reflect"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

type mockHandlers = map[string]sarama.MockResponse

// A mockRig is a rig on Sarama's mock broker, with three records.
type mockRig struct {
	*rig
	broker *sarama.MockBroker
}

// A mockCase changes the usual unit test, which does not send ApiVersions.
type mockCase struct {
	config   func(*sarama.Config)
	handlers func(*rig, mockHandlers)
}

func newMockRig(t *testing.T, options *saramagroup.Options, c mockCase) mockRig {
	broker := sarama.NewMockBrokerListener(t, 1, embeddedtest.Listen(t))
	t.Cleanup(broker.Close)
	newConfig := sarama.NewConfig
	if embeddedtest.InMemory(broker.Addr()) {
		newConfig = embeddedtest.NewConfig
	}
	r := newRig(t, cluster{
		addrs: []string{broker.Addr()}, config: newConfig, create: func(*testing.T, string, int32) {},
	}, options, 1)
	r.adjust = func(config *sarama.Config) {
		config.ApiVersionsRequest = false
		if c.config != nil {
			c.config(config)
		}
	}
	fetch := sarama.NewMockFetchResponse(t, 1)
	for offset := range int64(3) {
		fetch.SetMessage(r.name, 0, offset, sarama.StringEncoder("value"))
	}
	handlers := mockHandlers{
		"MetadataRequest": sarama.NewMockMetadataResponse(t).SetBroker(broker.Addr(), 1).SetLeader(r.name, 0, 1),
		"FindCoordinatorRequest": sarama.NewMockFindCoordinatorResponse(t).
			SetCoordinator(sarama.CoordinatorGroup, r.name, broker),
		"JoinGroupRequest": sarama.NewMockJoinGroupResponse(t).SetGroupProtocol("range").SetMemberId("member"),
		"SyncGroupRequest": sarama.NewMockSyncGroupResponse(t).
			SetMemberAssignment(&sarama.ConsumerGroupMemberAssignment{Topics: map[string][]int32{r.name: {0}}}),
		"OffsetFetchRequest": sarama.NewMockOffsetFetchResponse(t).SetOffset(r.name, r.name, 0, 0, "", 0),
		"OffsetRequest": sarama.NewMockOffsetResponse(t).
			SetOffset(r.name, 0, sarama.OffsetOldest, 0).SetOffset(r.name, 0, sarama.OffsetNewest, 0),
		"FetchRequest":        fetch,
		"HeartbeatRequest":    sarama.NewMockHeartbeatResponse(t),
		"OffsetCommitRequest": sarama.NewMockOffsetCommitResponse(t),
		"LeaveGroupRequest":   sarama.NewMockLeaveGroupResponse(t),
	}
	if c.handlers != nil {
		c.handlers(r, handlers)
	}
	broker.SetHandlerByMap(handlers)
	return mockRig{r, broker}
}

// versions returns the newest version of each kind of request that the broker
// has received.
func (r mockRig) versions() map[string]int64 {
	versions := map[string]int64{}
	for _, exchange := range r.broker.History() {
		request := reflect.ValueOf(exchange.Request).Elem()
		name := request.Type().Name()
		versions[name] = max(versions[name], request.FieldByName("Version").Int())
	}
	return versions
}

func askForVersions(c *sarama.Config) { c.ApiVersionsRequest = true }

// offerEveryVersion makes the mock claim more than it can decode.
func offerEveryVersion(r *rig, h mockHandlers) {
	var keys []sarama.ApiVersionsResponseKey
	for key := range int16(70) {
		keys = append(keys, sarama.ApiVersionsResponseKey{ApiKey: key, MaxVersion: 99})
	}
	h["ApiVersionsRequest"] = sarama.NewMockApiVersionsResponse(r).SetApiKeys(keys)
}

func withoutOffset(r *rig, h mockHandlers) {
	h["OffsetFetchRequest"] = sarama.NewMockOffsetFetchResponse(r).SetOffset(r.name, r.name, 0, -1, "", 0)
}

func TestMockBroker(t *testing.T) {
	for name, c := range map[string]mockCase{
		"no ApiVersions": {},
		"ApiVersions is ignored": {config: func(c *sarama.Config) {
			askForVersions(c)
			c.Net.ReadTimeout = 2 * time.Second // Sarama waits for this twice on each connection
		}},
		"ApiVersions lists nothing": {askForVersions, func(r *rig, h mockHandlers) {
			h["ApiVersionsRequest"] = sarama.NewMockApiVersionsResponse(r).SetApiKeys(nil)
		}},
		"ApiVersions lists everything": {askForVersions, offerEveryVersion},
		"no member id and no commits": {
			func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false },
			func(r *rig, h mockHandlers) {
				h["JoinGroupRequest"] = sarama.NewMockJoinGroupResponse(r).SetGroupProtocol("range")
				delete(h, "LeaveGroupRequest")
				delete(h, "OffsetCommitRequest")
			},
		},
		"oldest offset": {handlers: withoutOffset},
		"newest offset": {func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }, withoutOffset},
		"newest offset and manual commits": {
			func(c *sarama.Config) {
				c.Consumer.Offsets.Initial, c.Consumer.Offsets.AutoCommit.Enable = sarama.OffsetNewest, false
			},
			withoutOffset,
		},
		"leader": {handlers: func(r *rig, h mockHandlers) {
			protocol := "range" // a leader must have offered the protocol
			switch {
			case r.options == nil:
			case r.options.HandOver:
				protocol = "cooperative-range"
			case r.options.Assignors != nil:
				protocol = "cooperative-sticky"
			}
			h["JoinGroupRequest"] = sarama.NewMockJoinGroupResponse(r).
				SetGroupProtocol(protocol).SetMemberId("member").SetLeaderId("member").SetGenerationId(1).
				SetMember("member", &sarama.ConsumerGroupMemberMetadata{Topics: []string{r.name}})
		}},
		"sequences": {handlers: func(r *rig, h mockHandlers) {
			loading := sarama.ErrOffsetsLoadInProgress
			h["JoinGroupRequest"] = sarama.NewMockSequence(
				sarama.NewMockJoinGroupResponse(r).SetError(loading), h["JoinGroupRequest"])
			h["SyncGroupRequest"] = sarama.NewMockSequence(
				sarama.NewMockSyncGroupResponse(r).SetError(loading), h["SyncGroupRequest"])
			var fetches []any
			for offset := range int64(3) {
				fetches = append(fetches,
					sarama.NewMockFetchResponse(r, 1).SetMessage(r.name, 0, offset, sarama.StringEncoder("value")))
			}
			h["FetchRequest"] = sarama.NewMockSequence(fetches...)
		}},
	} {
		run := inClassicGroups
		waits := name == "ApiVersions is ignored"
		if waits { // Sarama's client waits under a mutex, which stops virtual time
			run = inRealClassicGroups
		}
		run(t, name, func(t *testing.T, options *saramagroup.Options) {
			if waits {
				tune.Slow(t)
			}
			newMockRig(t, options, c).expectRecords(3)
		})
	}
}

// Each case also runs Sarama's group, and so needs real time.
func TestRequestVersionsAreSaramas(t *testing.T) {
	tune.Slow(t)
	for _, version := range []sarama.KafkaVersion{
		sarama.V0_10_2_0, sarama.V0_11_0_0, sarama.V1_0_0_0, sarama.V1_1_0_0, sarama.V2_0_0_0, sarama.V2_1_0_0,
		sarama.V2_2_0_0, sarama.V2_3_0_0, sarama.V2_4_0_0, sarama.V2_5_0_0, sarama.V2_7_0_0, sarama.V2_8_0_0,
		sarama.V3_0_0_0, sarama.V3_1_0_0, sarama.V3_2_0_0, sarama.MaxVersion,
	} {
		inRealClassicGroups(t, version.String(), func(t *testing.T, options *saramagroup.Options) {
			c := mockCase{config: func(c *sarama.Config) { c.Version = version }, handlers: withoutOffset}
			control, r := newMockRig(t, nil, c), newMockRig(t, options, c)
			control.expectRecords(3)
			r.expectRecords(3)
			got, want := r.versions(), control.versions()
			// A short session may end before the first heartbeat.
			if got["HeartbeatRequest"] == 0 || want["HeartbeatRequest"] == 0 {
				delete(got, "HeartbeatRequest")
				delete(want, "HeartbeatRequest")
			}
			if !maps.Equal(got, want) {
				t.Errorf("versions = %v\nwant       %v", got, want)
			}
		})
	}
}
