package rebalances

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestBrieflyPendingOffsetKeepsAssignmentWhole,
		TestBrokerThatIsBehind,
		TestCallbackIsGivenUp,
		TestCloseHandsOver,
		TestCloseInPrepare,
		TestCloseWaitsForPrepare,
		TestCloseWithoutTime,
		TestCommitFails,
		TestCommitReachesRecreatedTopic,
		TestCommitsBesideTheEnd,
		TestCommitsCarryEpochs,
		TestCommittedHidesWorkersMetadata,
		TestCommittedOfOneTopicRefused,
		TestCommittedOffsetsAreWaitedFor,
		TestCommittedRefusedNotNeeded,
		TestCoordinatorLostSaysWhy,
		TestDeferredOnAssignFails,
		TestDeletedTopicIsLostByAll,
		TestDeletionSeenFirstByTheCoordinator,
		TestEpochIsKept,
		TestForeignCommitIsNotSent,
		TestHandOver,
		TestHandOverSlowRevoke,
		TestHandlerContextCauses,
		TestLossCancelsDeferredOnAssign,
		TestLossWaitsForHandlers,
		TestOmittedOffsetDelaysOnlyItsPartition,
		TestOneCallbackAtATime,
		TestPartitionWithPendingOffsetLeavesWithoutCallbacks,
		TestPatternAsksOnce,
		TestPatternBesideTopics,
		TestPatternFollowsTopics,
		TestPatternMatchesNothing,
		TestPatternRecreatedTopic,
		TestPendingOffsetAmongRefusedOnes,
		TestPendingOffsetDelaysOnlyItsPartition,
		TestPendingOffsetOfPreparedPartition,
		TestPersistentErrorsBackOff,
		TestPrepareInterrupted,
		TestPrepareThatFails,
		TestPrepareThatIgnoresItsContext,
		TestReadAhead,
		TestReaderStartsOtherRangesWithoutCoordinator,
		TestReaderWithPendingOffset,
		TestReadyNamesAPendingCommit,
		TestRebalanceEventsPairUp,
		TestRecreatedTopic,
		TestRefreshTopics,
		TestRefreshTopicsEndsWithRun,
		TestRevocationOvertakesFailingAssignment,
		TestSaramaHandlerPrepares,
		TestStartIsCommitted,
		TestStartTimeKeepsARecordWrittenMeanwhile,
		TestStaticRestart,
		TestSubscribe,
		TestSubscribeConcurrently,
		TestSubscribeInCallback,
		TestSubscribeRefused,
		TestSubscribeWhileOthersComeAndGo,
		TestTopicGrows,
		TestWild01and02SecondRebalanceBeforeOffsetsAreFetched,
		TestWild03NoLossBeforeAnAssignment,
		TestWild03NoLossOfWhatWasNotAnnounced,
		TestWild04and05ContextEndsInARevocation,
		TestWild09ASearchOutlivesTheCommitThatWaitsForIt,
		TestWild10CallerGivesACommitUp,
		TestWild11CommitSaysThatTheMemberIsOut,
		TestWild13CommitsOvertakeEachOther,
		TestWild16and22and23RevocationInABatch,
		TestWild17CloseAtAnyTime,
		TestWild25CallbacksTellTheWholeToo,
		TestWild27RebalancesEnd,
		TestWild29CallbacksBeforeRecords,
		TestWild32IdleMembersStay,
		TestWild33DrainsThatTakeTooLongAreTold,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestLeavingWhileJoining,
			TestNewPartitionIsNotDeleted,
			TestPendingOffsetInEagerGroup,
			TestWild07and08MixedLists,
		},
		"It chooses the consumer protocol itself.": {
			TestGroupProtocolEndsRun,
			TestGroupProtocolRefusesCalls,
			TestHandOverAfterCoversPrepare,
			TestPartitionsMoveWithoutDescribe,
		},
		"It expects a leader to know that a partition's owner does not hand over.": {
			TestPrepareIsSkipped,
		},
		"It needs labels, a capacity or nudges, which the broker cannot pass on.": {
			TestNudgedByWhoLeaves,
			TestNudgesOfStrangers,
			TestNudgesUnheard,
		},
		"It expects moves to wait for OnPrepare, which takes a leader.": {
			TestMoveIsBoundedWhenPrepareHangs,
			TestPrepareHoldsUpNoOtherMove,
			TestPrepareWhileOldOwnerProcesses,
			TestQueueingDoesNotCountAgainstPrepareTimeout,
		},
		"It holds or awaits a JoinGroup or SyncGroup request.": {
			TestReadAheadOutOfRange,
			TestSyncNamesTheAssignor,
		},
		"It counts members with DescribeGroups, which shows only classic groups.": {
			TestLeaveOnClose,
		},
		"Its HandOver.After is longer than the broker would wait.": {
			TestReadAheadEnds,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
