package delivery

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestAHandlerThatOutlivesItsPartitionKeepsItsMessages,
		TestAMemberReadsCommittedRecords,
		TestAMemberReportsOnlyALongTransaction,
		TestBatchIsDeliveredWhenFullOrDue,
		TestBatchLimitsNeedRunBatches,
		TestBatchSizes,
		TestBatchesFitPartitionBuffer,
		TestCloseCommitsAPendingSeek,
		TestCloseInterruptsTheBackoffOfARetry,
		TestCloseReportsASeekThatItCannotCommit,
		TestCloseWithHeldRecordsIsUnclean,
		TestConcurrentPollIsRefused,
		TestDeadLetterEndsAtItsCallersDeadline,
		TestDeadLetterIsAcknowledgedByAllReplicas,
		TestDeadLetterIsWrittenSoonAfterAnElection,
		TestDeadLetterKeepsTheRecord,
		TestDeadLetterNeedsARunningSourceAndAnotherTopic,
		TestDeadLetterRetriesOnlyTransientErrors,
		TestDeadLetterWaitsBrieflyForAMissingTopic,
		TestDeadLettersFollowTheirLeader,
		TestFailedBatchOfSeveralFetchesIsSplit,
		TestFailedCommitOfASeekIsRetried,
		TestFailedRecordIsNotCommittedUnlessDeadLetterStoresIt,
		TestGiveBackDoesNotUndoASeek,
		TestGiveBackMakesPollReturnTheRecordsAgain,
		TestInterceptorsSeeARecordOnceDespiteGiveBack,
		TestLeaveWhenStuckStopsAMemberThatIsNotPolled,
		TestMemberThatIsNotPolledReportsStuckPartitions,
		TestPauseDoesNotMoveWithThePartition,
		TestPauseHoldsARetryAndPrefetchedRecords,
		TestPauseHoldsAWaitingBatch,
		TestPauseInOnAssignHoldsTheFirstRecord,
		TestPollDeliversAndCommitsAllRecords,
		TestPollReturnsTheErrorThatStoppedTheConsumer,
		TestPollSharesItsLimitAmongPartitions,
		TestPollWithACancelledContextReturnsPrefetchedRecords,
		TestPollingMembersHandOverAtTheExactOffset,
		TestReassignedPartitionWaitsForItsOldHandler,
		TestRecordsOfAWaitingBatchAreNotProcessed,
		TestRejectedDeadLetterFailsNoOther,
		TestRevocationWaitsForHeldRecords,
		TestSaramaGroupInitialOffsetFollowsSetStart,
		TestSeekAppliesToTheNextPoll,
		TestSeekBackIsCommitted,
		TestSeekContinuesAtEachKindOfPosition,
		TestSeekDiscardsAWaitingBatch,
		TestSeekEndsTheRetriesOfADeadLetter,
		TestSeekInAFailedOnAssignHasNoEffect,
		TestSeekInAHandlerAppliesAfterItsRecord,
		TestSeekInOnAssignOverridesSetStartAndCommit,
		TestSeekIsRefusedDuringARevocation,
		TestSeekPastAFailingRecordEndsItsRetries,
		TestSeekRefusesInvalidCalls,
		TestSeekRejectsCommitsOfEarlierMessages,
		TestSeekSupersedesPendingCommits,
		TestSeekToEarliestIsCommittedWhilePaused,
		TestSlowPollerLosesARevokedPartition,
		TestSplitBatchStopsWhereDeadLetterFails,
		TestStalledFetchResumesAfterABatch,
		TestStopFinishesOnlyTheRecordInFlight,
		TestUnansweredDeadLetterIsReportedAndResent,
		TestWorkersKeepMessagesApart,
		TestWorkersNeedRun,
		TestWorkersOrderByTheRecordKey,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestRevocationDiscardsAnUncommittedSeek,
			TestRevocationEndsAPause,
		},
		"It tests ReuseMessages in a member that keeps its partitions.": {
			TestACloneOutlivesItsHandlerAndCommits,
			TestAKeptReusedMessageNeverActsForAnotherRecord,
			TestAPausedPartitionHoldsNoFinishedBuffer,
			TestAReusedMessageCommitsInItsHandler,
			TestAnErrorInAnEventKeepsItsReusedMessage,
			TestAnErrorKeepsItsMessageInAFetchOfMixedCodecs,
			TestLaterAttemptsGetTheOriginalOfAReusedMessage,
			TestMessagesMayBeKeptWithoutReuseMessages,
			TestReuseLeavesTheApplicationsMemoryAlone,
			TestReuseMessagesUsesMemoryAgain,
			TestReusedMessagesArriveIntactAndInOrder,
			TestTheErrorOfRunKeepsItsReusedMessage,
			TestTheLogOfAnInterceptorsPanicHoldsNoReusedBytes,
		},
		"It calls Rejoin.": {
			TestPauseHoldsRecordsUntilResume,
			TestShutdownDoesNotCommitPausedRecords,
		},
		"kfake answers an outside commit to a consumer group with UNSUPPORTED_VERSION, unlike Kafka.": {
			TestReaderCommitsToAGroupWithoutMembers,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
