package lifecycle

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestBrokerOutageAndRecoveryAreReported,
		TestBufferFollowsTheMemoryLimit,
		TestCloseDeepInAHandlerDoesNotDeadlock,
		TestCloseInACallbackOrHandlerDoesNotDeadlock,
		TestCloseInAWrappedCallbackDoesNotDeadlock,
		TestCloseIsUncleanIfTheLastCommitTimesOut,
		TestCloseOnCallsStopAfterAFailure,
		TestCloseOnEndedContextDoesNotConnect,
		TestCloseOnLetsHandlersFinish,
		TestCloseReportsAFailedCommitDespiteAStoredStart,
		TestCloseReportsNoConnectionFailure,
		TestCloseWhileConnectingReturnsAtOnce,
		TestConnectErrorBeginsWithItsCause,
		TestConnectErrorSuggestsSecuritySettings,
		TestCooperativeGroupRevokesOnlyPartitionsThatMove,
		TestDrainMovesAllPartitionsToOtherMembers,
		TestFailedFirstConnectionIsLogged,
		TestFullBufferIsNotAStall,
		TestHandlerFailureFollowsThePolicy,
		TestLeaderMoveIsReported,
		TestLeaveWhenStuckEndsRun,
		TestManualCommitsDecideWhereTheGroupResumes,
		TestMethodsAreSafeWhileRunStarts,
		TestNotReadyDuringShutdown,
		TestNotReadyWhileACallbackHangs,
		TestNotReadyWhileAFetchIsStalled,
		TestNotReadyWhileOnAssignFails,
		TestNotReadyWhileSubscribedToADeletedTopic,
		TestNotReadyWithoutProgress,
		TestNothingIsCommittedPastAnUnprocessedRecord,
		TestOnAssignFailureEndsRunUnlessRetried,
		TestOnAssignIsRetriedAfterItsDeadline,
		TestOnAssignWaitsForAPostponedOnRevoke,
		TestOnRevokeSkipsRecordsThatOutlastClose,
		TestOnRevokeWaitsForASlowHandlerAtShutdown,
		TestOnRevokeWaitsForASlowSaramaClaim,
		TestOnlyAPossibleHandOverIsLoggedAsSkipped,
		TestPartitionIsLostIfItsHandlerOutlastsRevokeTimeout,
		TestReadErrorNamesThePartitionAndOffsetOnce,
		TestReadyOnlyBetweenJoinAndShutdown,
		TestReadyReportsThatTheMemberWasFenced,
		TestRunBatchesHandlesEveryRecord,
		TestRunHandlesAndCommitsEveryRecord,
		TestRunReadsATopicThatIsCreatedLater,
		TestSentinelMethodsAreGuarded,
		TestShutdownAbandonsAHandlerThatIgnoresItsContext,
		TestShutdownEndsTheRetriesOfOnAssign,
		TestSkippedHandOverIsLogged,
		TestSpacesAroundBrokersAreIgnored,
		TestStalledFetchIsRestarted,
		TestStatsShowAFailingHandler,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestAssignorMethodsAreGuarded,
			TestCloseInAnAssignorHookDoesNotDeadlock,
			TestEagerAssignorIsLoggedOnce,
			TestEagerGroupRevokesAllPartitions,
			TestLeaderReportsUnassignedPartitions,
			TestStickyAssignorRefusesLabelsCapacityAndDrain,
		},
		"It holds or awaits a JoinGroup or SyncGroup request.": {
			TestNotReadyInAnEndlessRebalance,
			TestNotReadyUntilARemovedMemberRejoins,
		},
		"It expects the log lines of a classic join.": {
			TestLogFollowsAMemberFromJoinToLeave,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
