package rebalances

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestAddedPartitionsAreReadFromTheBeginning,
		TestBrieflyPendingOffsetKeepsAssignmentWhole,
		TestCallbacksListAllOwnedPartitions,
		TestCallbacksMayCallSubscribe,
		TestCancellationDuringOnRevokeStillCommits,
		TestCancelledCommitDoesNotCancelTheCoordinatorLookup,
		TestCloseHandsOver,
		TestCloseInPrepareDoesNotDeadlock,
		TestCloseRevokesIfAPeerBlocksTheHandOver,
		TestCloseSucceedsAtAnyStageOfAJoin,
		TestCloseWaitsForPrepare,
		TestCommitCarriesTheLeaderEpochOfItsLastRecord,
		TestCommitForAnotherMembersPartitionIsNotSent,
		TestCommitOfTheFetchedOffsetKeepsItsLeaderEpoch,
		TestCommitReturnsWhenItsContextIsCancelled,
		TestCommitThatRevealsRemovalLosesThePartitions,
		TestCommittedHidesWorkersMetadata,
		TestConcurrentSubscribeCallsCauseFewRebalances,
		TestCoordinatorLostSaysWhy,
		TestDeletedTopicIsLostByAll,
		TestDeletionSeenFirstByTheCoordinatorIsALoss,
		TestDeniedOffsetFetchDelaysOnlyItsTopic,
		TestEachCommitDuringShutdownGetsOneResult,
		TestExplicitStartWorksWhileOffsetFetchIsDenied,
		TestFailedCommitIsReportedAndRetried,
		TestFailureOfADeferredOnAssignEndsRun,
		TestHandlerCancelledByRevokeTimeoutIsReported,
		TestHandlerContextSaysWhyItWasCancelled,
		TestListedTopicsAddToThePattern,
		TestLossCancelsDeferredOnAssign,
		TestLowerCommitDoesNotRewindTheGroup,
		TestMemberWhosePatternMatchesNothingStaysInTheGroup,
		TestMemberWithoutPartitionsStaysInTheGroup,
		TestMovedPartitionsAreHandledOnceAndInOrder,
		TestNoOnLostBeforeOnAssign,
		TestOmittedOffsetDelaysOnlyItsPartition,
		TestOnLostWaitsForARunningOnRevoke,
		TestOnLostWaitsForHandlers,
		TestOneUnknownTopicResponseIsNotADeletion,
		TestPartitionWithPendingOffsetLeavesWithoutCallbacks,
		TestPartitionsMoveIfPrepareFails,
		TestPartitionsMoveIfPrepareIgnoresItsContext,
		TestPatternFollowsTopics,
		TestPatternNoticesARecreatedTopic,
		TestPatternRefreshesAllTopicsInOneRequest,
		TestPendingOffsetAfterADenialDelaysOnlyItsPartition,
		TestPendingOffsetDelaysOnlyItsPartition,
		TestPendingOffsetDelaysOnlyItsPartitionInAReader,
		TestPersistentErrorsBackOff,
		TestPrefetchDoesNotChangeTheStartOffset,
		TestPrepareIsCancelledIfAnOwnerLeaves,
		TestPreparedStateOutlastsAPendingOffset,
		TestReaderStartsOtherRangesWithoutCoordinator,
		TestReadyNamesAPendingCommit,
		TestRebalanceDuringOffsetFetchSkipsAndRepeatsNoRecord,
		TestRebalanceEventsPairUp,
		TestRecordsArriveOnlyBetweenOnAssignAndOnRevoke,
		TestRecreatedTopicIsReadFromTheBeginning,
		TestRefreshTopicsEndsWithRun,
		TestRefreshTopicsFindsANewTopicForTheWholeGroup,
		TestRefusedFirstJoinCallsNoCallback,
		TestRefusedSubscribeChangesNothing,
		TestRestartedStaticMemberKeepsItsPartitions,
		TestRevocationDuringABatchSkipsAndRepeatsNoRecord,
		TestRevocationOvertakesFailingAssignment,
		TestSaramaGroupPrepares,
		TestShutdownAbandonsABlockedOnRevoke,
		TestSlowOffsetFetchOutlastsRebalanceTimeout,
		TestSlowOnRevokeDelaysOnlyItsOwnPartitions,
		TestStableGroupDoesNotRebalance,
		TestStaleCommitSkipsNoRecordOfARecreatedTopic,
		TestStartOffsetIsCommitted,
		TestStartTimeKeepsARecordWrittenMeanwhile,
		TestSubscribeChangesTopicsWithoutLeavingTheGroup,
		TestSubscribeDuringRebalancesSkipsAndRepeatsNoRecord,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestEagerMembersOfACooperativeAssignorKeepPartitions,
			TestGroupRecoversFromMembersThatLeaveWhileJoining,
			TestMemberWithEagerAndCooperativeAssignorsRevokesAll,
			TestNewPartitionIsNotReportedAsDeleted,
			TestPendingOffsetRestartsAnEagerSession,
		},
		"It chooses the consumer protocol itself.": {
			TestGroupProtocolRefusesCalls,
			TestHandOverAfterCoversPrepare,
			TestPartitionsMoveWithoutDescribe,
			TestRunFailsIfTheBrokerRefusesTheConsumerProtocolJoin,
		},
		"It expects a leader to know that a partition's owner does not hand over.": {
			TestPrepareIsSkippedWithoutAHandOver,
		},
		"It needs labels, a capacity or nudges, which the broker cannot pass on.": {
			TestLeavingMemberNudgesItsPeers,
			TestMemberRunsIfItsNudgePortIsInUse,
			TestNudgesFromOutsideTheGroupAreIgnored,
		},
		"It expects moves to wait for OnPrepare, which takes a leader.": {
			TestMoveIsBoundedWhenPrepareHangs,
			TestOldOwnerProcessesDuringPrepare,
			TestPrepareDelaysNoOtherMove,
			TestQueueingDoesNotCountAgainstPrepareTimeout,
		},
		"It holds or awaits a JoinGroup or SyncGroup request.": {
			TestPrefetchOutOfRangeSkipsNoRecord,
			TestSyncGroupNamesTheChosenAssignor,
		},
		"It counts members with DescribeGroups, which shows only classic groups.": {
			TestLeaveOnCloseDecidesWhetherAMemberStays,
		},
		"Its HandOver.After is longer than the broker would wait.": {
			TestDrainStopsPrefetching,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
