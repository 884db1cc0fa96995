package wire

import "fmt"

// A Code is a Kafka error code in a reply. [None] is success.
type Code int16

// The codes that a coordinator answers group requests with.
const (
	UnknownServerError        Code = -1
	None                      Code = 0
	UnknownTopicOrPartition   Code = 3
	RequestTimedOut           Code = 7
	NetworkException          Code = 13
	CoordinatorLoading        Code = 14
	CoordinatorNotAvailable   Code = 15
	NotCoordinator            Code = 16
	IllegalGeneration         Code = 22
	InconsistentGroupProtocol Code = 23
	InvalidGroupID            Code = 24
	UnknownMemberID           Code = 25
	InvalidSessionTimeout     Code = 26
	RebalanceInProgress       Code = 27
	InvalidCommitOffsetSize   Code = 28
	TopicAuthorizationFailed  Code = 29
	GroupAuthorizationFailed  Code = 30
	UnsupportedVersion        Code = 35
	InvalidRequest            Code = 42
	GroupIDNotFound           Code = 69
	MemberIDRequired          Code = 79
	GroupMaxSizeReached       Code = 81
	FencedInstanceID          Code = 82
	FencedMemberEpoch         Code = 110
	UnreleasedInstanceID      Code = 111
	UnsupportedAssignor       Code = 112
	StaleMemberEpoch          Code = 113
	InvalidRegularExpression  Code = 128
)

// A Kind classifies error codes by how a member reacts to them.
type Kind uint8

// Values of [Kind]. The reaction to [OfMember] also depends on the code, the
// request and the member's state.
const (
	OfRequest Kind = iota // affects only the requested item, such as one offset; the default for unknown codes
	OfMember              // affects the group membership
	Transient             // transient; retry at the same coordinator
	Moved                 // the coordinator must be looked up again
	Final                 // permanent; a retry will not help
)

// codes holds each code's name and kind. For Transient, Moved and Final, the
// kind alone decides how the code is handled.
var codes = map[Code]struct {
	name string
	kind Kind
}{
	UnknownServerError:        {"UNKNOWN_SERVER_ERROR", OfRequest},
	None:                      {"NONE", OfRequest},
	UnknownTopicOrPartition:   {"UNKNOWN_TOPIC_OR_PARTITION", OfRequest},
	RequestTimedOut:           {"REQUEST_TIMED_OUT", Transient},
	NetworkException:          {"NETWORK_EXCEPTION", Transient},
	CoordinatorLoading:        {"COORDINATOR_LOAD_IN_PROGRESS", Transient},
	CoordinatorNotAvailable:   {"COORDINATOR_NOT_AVAILABLE", Moved},
	NotCoordinator:            {"NOT_COORDINATOR", Moved},
	IllegalGeneration:         {"ILLEGAL_GENERATION", OfMember},
	InconsistentGroupProtocol: {"INCONSISTENT_GROUP_PROTOCOL", Final},
	InvalidGroupID:            {"INVALID_GROUP_ID", Final},
	UnknownMemberID:           {"UNKNOWN_MEMBER_ID", OfMember},
	InvalidSessionTimeout:     {"INVALID_SESSION_TIMEOUT", Final},
	RebalanceInProgress:       {"REBALANCE_IN_PROGRESS", OfMember},
	InvalidCommitOffsetSize:   {"INVALID_COMMIT_OFFSET_SIZE", OfRequest},
	TopicAuthorizationFailed:  {"TOPIC_AUTHORIZATION_FAILED", OfRequest},
	GroupAuthorizationFailed:  {"GROUP_AUTHORIZATION_FAILED", Final},
	UnsupportedVersion:        {"UNSUPPORTED_VERSION", Final},
	MemberIDRequired:          {"MEMBER_ID_REQUIRED", OfMember},
	GroupMaxSizeReached:       {"GROUP_MAX_SIZE_REACHED", Final},
	FencedInstanceID:          {"FENCED_INSTANCE_ID", Final},
	InvalidRequest:            {"INVALID_REQUEST", OfRequest},
	GroupIDNotFound:           {"GROUP_ID_NOT_FOUND", OfRequest},
	FencedMemberEpoch:         {"FENCED_MEMBER_EPOCH", OfRequest},
	UnreleasedInstanceID:      {"UNRELEASED_INSTANCE_ID", OfRequest},
	UnsupportedAssignor:       {"UNSUPPORTED_ASSIGNOR", OfRequest},
	StaleMemberEpoch:          {"STALE_MEMBER_EPOCH", OfMember},
	InvalidRegularExpression:  {"INVALID_REGULAR_EXPRESSION", OfRequest},
}

// Kind returns the code's kind.
func (c Code) Kind() Kind { return codes[c].kind }

// String returns Kafka's name of the code.
func (c Code) String() string {
	if known, ok := codes[c]; ok {
		return known.name
	}
	return fmt.Sprintf("error code %d", int16(c))
}

// Error implements error. Do not use [None] as an error.
func (c Code) Error() string { return c.String() }
