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
		TestBatchIsDeliveredWhenFullOrDue,
		TestBatchLimitsNeedRunBatches,
		TestBatchOfSeveralFetchesIsSplit,
		TestBatchSizes,
		TestBatchesFitPartitionBuffer,
		TestCloseReportsASeekThatIsLost,
		TestCloseWithRecordsInHand,
		TestComesBackWhileItsHandlerWorks,
		TestDeadLetter,
		TestGiveBack,
		TestGiveBackAfterSeek,
		TestLeaveWhenNobodyPolls,
		TestNarrowingStopsWhereTheDeadLetterFails,
		TestNobodyPolls,
		TestPauseBetweenRecords,
		TestPauseEndsWithThePartition,
		TestPauseHoldsAWaitingBatch,
		TestPauseInOnAssign,
		TestPauseSarama,
		TestPoll,
		TestPollIsFair,
		TestPollOfWhatFails,
		TestPollWithoutWaiting,
		TestPollingMembers,
		TestRetryIsCutShort,
		TestRevokeWaitsForPoll,
		TestSaramaHandlerCancelled,
		TestSaramaHandlerComesBack,
		TestSaramaHandlerCommitsByItself,
		TestSaramaHandlerConsumesAll,
		TestSaramaHandlerDoesNotRunAhead,
		TestSaramaHandlerFails,
		TestSaramaHandlerInitialOffset,
		TestSaramaHandlerMarks,
		TestSaramaHandlerOutlivesTheDrain,
		TestSaramaHandlerRebalances,
		TestSaramaHandlerRetries,
		TestSaramaHandlerSetup,
		TestSeek,
		TestSeekAndManualCommits,
		TestSeekBackIsCommitted,
		TestSeekBackIsCommittedAgain,
		TestSeekBackToWhatIsNotKnown,
		TestSeekDropsAWaitingBatch,
		TestSeekEndsRetries,
		TestSeekInHandler,
		TestSeekInOnAssign,
		TestSeekInOnAssignThatFails,
		TestSeekIsHeededAtOnce,
		TestSeekIsRefused,
		TestSeekOutlivesClose,
		TestSeekOvertakesCommits,
		TestSeekWhileItGoes,
		TestShownOnce,
		TestSlowPoll,
		TestStalledFetchResumesAfterABatch,
		TestStopIsAfterTheRecordInWork,
		TestTwoPolls,
		TestWaitingRecordsAreNotProcessed,
		TestWorkersNeedRun,
		TestWorkersOrderByTheRecordKey,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestPauseIsOverWhenItComesBack,
			TestSaramaHandlerEager,
			TestSeekIsOverWhenItComesBack,
		},
		"It tests ReuseMessages in a member that keeps its partitions.": {
			TestACloneOutlivesItsHandlerAndCommits,
			TestAPausedPartitionHoldsNoFinishedBuffer,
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
			TestPause,
			TestPausedAtTheEnd,
		},
		"kfake answers an outside commit to a consumer group with UNSUPPORTED_VERSION, unlike Kafka.": {
			TestReaderCommits,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
