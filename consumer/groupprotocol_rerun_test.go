package consumer_test

import (
	"maps"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables. The tests
// refer to the tables, so the init function fills them to avoid an
// initialization cycle.
var (
	bothProtocols []func(*testing.T)
	oneProtocol   map[string][]func(*testing.T) // keyed by the reason why the tests run under only one protocol
)

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }

func init() {
	bothProtocols = []func(*testing.T){
		TestBufferFollowsTheMemoryLimit,
		TestAHandlerThatOutlivesItsPartitionKeepsItsMessages,
		// The callbacks' contract.
		TestRun, TestMembersComeAndGo, TestOneCallbackAtATime, TestCallbackIsGivenUp, TestLossWaitsForHandlers,
		TestAssignFails, TestAssignIsRetriedPastItsTime, TestCloseInACallback, TestHandlerContextCauses,
		TestHandlerOutlivesTheDrain, TestComesBackWhileItsHandlerWorks, TestStuckHandler,
		TestWild01and02SecondRebalanceBeforeOffsetsAreFetched, TestWild03NoLossBeforeAnAssignment,
		TestWild03NoLossOfWhatWasNotAnnounced, TestWild04and05ContextEndsInARevocation,
		TestWild16and22and23RevocationInABatch, TestWild25CallbacksTellTheWholeToo, TestWild27RebalancesEnd,
		TestWild29CallbacksBeforeRecords, TestWild32IdleMembersStay, TestWild33DrainsThatTakeTooLongAreTold,
		// Commits.
		TestManualCommits, TestCommitFails, TestCommitsCarryEpochs, TestStartIsCommitted, TestSeekBackIsCommitted,
		TestNothingIsCommittedPastAnUnprocessedRecord, TestWild09ASearchOutlivesTheCommitThatWaitsForIt,
		TestWild10CallerGivesACommitUp, TestWild11CommitSaysThatTheMemberIsOut, TestWild13CommitsOvertakeEachOther,
		TestForeignCommitIsNotSent, TestCloseReportsAFailedCommitBesideAStoredStart,
		// Membership.
		TestStaticRestart, TestReadyOnlyWhileItRuns, TestReadyFenced, TestCoordinatorLostSaysWhy, TestDrain,
		TestSetCapacityEndsDrain, TestRebalanceEventsPairUp,
		// Readiness.
		TestNotReadyWithoutProgress, TestNotReadyWhileOnAssignFails, TestNotReadyWhileACallbackHangs,
		TestReadyStalled, TestReadyAfterADeletion, TestStatsShowAFailingHandler,
		// Topics.
		TestSubscribe, TestSubscribeInCallback, TestSubscribeWhileOthersComeAndGo,
		TestPatternMatchesNothing, TestTopicGrows, TestTopicThatComesLater,
		TestPatternFollowsTopics, TestPatternRecreatedTopic, TestDeletedTopicIsLostByAll, TestRecreatedTopic,
		TestCommitReachesRecreatedTopic,
		// Ways to receive records.
		TestPoll, TestRevokeWaitsForPoll, TestPollingMembers, TestBatches, TestWorkersOrderByTheRecordKey,
		TestSaramaHandlerRebalances, TestSaramaHandlerMarks, TestSaramaHandlerComesBack, TestSaramaHandlerPrepares,
		// Hand-over.
		TestHandOver, TestCloseHandsOver, TestHandOverSlowRevoke, TestReadAhead, TestPrepareInterrupted,
		TestPrepareThatFails, TestPrepareThatIgnoresItsContext, TestCloseInPrepare,
		TestSkippedHandOverIsLogged, TestOnlyAPossibleHandOverIsLoggedAsSkipped,
		// All other tests, in alphabetical order.
		TestAskedWhileItBegins, TestBatchIsDeliveredWhenFullOrDue, TestBatchLimitsNeedRunBatches,
		TestBatchOfSeveralFetchesIsSplit, TestBatchSizes, TestBatchesFitPartitionBuffer,
		TestBrieflyPendingOffsetKeepsAssignmentWhole, TestBrokerThatIsBehind, TestBrokerTroubleIsTold,
		TestCloseInComposedCallback, TestCloseInDepth, TestCloseIsNoTrouble, TestCloseOnCallsStopAfterAFailure,
		TestCloseOnEndedContextDoesNotConnect, TestCloseOnLetsHandlersFinish, TestCloseReportsASeekThatIsLost,
		TestCloseSaysWhatItGaveUp, TestCloseWaitsForPrepare, TestCloseWhileConnecting, TestCloseWithRecordsInHand,
		TestCloseWithoutTime, TestCommitsBesideTheEnd, TestCommittedHidesWorkersMetadata,
		TestCommittedOfOneTopicRefused, TestCommittedOffsetsAreWaitedFor, TestCommittedRefusedNotNeeded,
		TestConnectErrorBeginsWithItsCause, TestDeadLetter, TestDeferredOnAssignFails,
		TestConnectErrorSuggestsSecuritySettings,
		TestDeletionSeenFirstByTheCoordinator, TestDrainInside, TestEndWhileAssignIsRetried, TestEpochIsKept,
		TestFirstConnectionIsLogged, TestFullIsNotStalled, TestGiveBack, TestGiveBackAfterSeek, TestHandlerFails,
		TestLeaderMovedIsTold, TestLeaveWhenNobodyPolls, TestLossCancelsDeferredOnAssign,
		TestNarrowingStopsWhereTheDeadLetterFails, TestNobodyPolls,
		TestPartitionWithPendingOffsetLeavesWithoutCallbacks, TestPatternAsksOnce, TestPatternBesideTopics,
		TestPauseBetweenRecords, TestPauseEndsWithThePartition, TestPauseHoldsAWaitingBatch, TestPauseInOnAssign,
		TestPauseSarama, TestPendingOffsetAmongRefusedOnes, TestPendingOffsetDelaysOnlyItsPartition,
		TestOmittedOffsetDelaysOnlyItsPartition,
		TestPendingOffsetOfPreparedPartition, TestPersistentErrorsBackOff, TestPollIsFair, TestPollOfWhatFails,
		TestPollWithoutWaiting, TestReadErrorNamesThePlaceOnce,
		TestReaderStartsOtherRangesWithoutCoordinator, TestReaderWithPendingOffset, TestReadyNamesAPendingCommit,
		TestReadyWhileClosing, TestRefreshTopics, TestRefreshTopicsEndsWithRun, TestRetryIsCutShort,
		TestRevocationOvertakesFailingAssignment, TestSaramaHandlerCancelled, TestSaramaHandlerCommitsByItself,
		TestSaramaHandlerConsumesAll, TestSaramaHandlerDoesNotRunAhead, TestSaramaHandlerFails,
		TestSaramaHandlerInitialOffset, TestSaramaHandlerOutlivesTheDrain, TestSaramaHandlerRetries,
		TestSaramaHandlerSetup, TestSeek, TestSeekAndManualCommits, TestSeekBackIsCommittedAgain,
		TestSeekBackToWhatIsNotKnown, TestSeekDropsAWaitingBatch, TestSeekEndsRetries, TestSeekInHandler,
		TestSeekInOnAssign, TestSeekInOnAssignThatFails, TestSeekIsHeededAtOnce, TestSeekIsRefused,
		TestSeekOutlivesClose, TestSeekOvertakesCommits, TestSeekWhileItGoes, TestSentinelMethodsAreGuarded,
		TestShownOnce, TestSlowPoll, TestStalledFetchResumesAfterABatch, TestStalledReadingIsBegunAnew,
		TestStartTimeKeepsARecordWrittenMeanwhile, TestStopIsAfterTheRecordInWork, TestSubscribeConcurrently,
		TestSubscribeRefused, TestTwoPolls, TestUnclean, TestWaitingRecordsAreNotProcessed, TestWild17CloseAtAnyTime,
		TestSpacesAroundBrokersAreIgnored, TestWorkersNeedRun,
	}
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestNewPartitionIsNotDeleted, TestEagerAssignorIsLoggedOnce, TestUnassignedWarningNamesTheFailure,
			TestActive, TestAssignorLooksElsewhere, TestAssignorMethodsAreGuarded, TestAssignorThatDoesNotReturn,
			TestBadSignals, TestCloseInAnAssignor, TestCommittedOffsetsAreRefused, TestCommittedOffsetsAreSilent,
			TestDecision, TestDescriptionBesideSticky, TestEagerGroup, TestLag, TestLeaderMovesBetweenMeasurements,
			TestLeaderReportsUnassignedPartitions, TestLeavingWhileJoining, TestLessIsKnown, TestNoTryBeforeAPlan,
			TestNothingIsMeasuredInVain, TestPauseIsOverWhenItComesBack, TestPendingOffsetInEagerGroup,
			TestPlanOfARoundThatIsOver, TestPlanTakesWhatIsKnown, TestRack, TestRate, TestRoundsSeeTheSame,
			TestSaramaHandlerEager, TestSeekIsOverWhenItComesBack, TestSetLabels, TestSignalComesBack,
			TestSignalsHaveTheGroupRebalance, TestSilentBroker, TestSlowUserData, TestSpecDoesNotBlockTheEventLoop,
			TestSticky, TestTimeOfAnAssignor, TestToldBeforeCallbacks, TestTraceOfFailures, TestTriesOfAChainThatHangs,
			TestTriesThatHang, TestUnmeasuredSignal, TestUptime, TestUserDataIsOfTheLastAssignment,
			TestWild07and08MixedLists,
			TestBadEditStartsNoRebalance, TestEditAndRollBack, TestEditThatAddsASignal, TestEditThatMovesNothing,
			TestEditWarmsUp, TestHalfWrittenFileMovesNothing, TestNegativeHoldDownWaitsForARebalance,
			TestEditThatNeedsLoadReports, TestOnlyTheLeadersFileCounts, TestEditOfAFunctionsConstraints,
			TestRejectedEditNeverDecides, TestNewLeaderKeepsAnAcceptedConstraint, TestNegativeHoldDownUsesAnyEdit,
			TestMemberThatStartsWithBadRulesSaysSo, TestEditThatMeansToStopReading, TestRollBackCancelsAnnouncedMoves,
			TestRejectionOutlastsARestartOfTheEligibleMember, TestRollBackEndsHeadStarts,
			TestRestrictionAppliesOnceItsMemberJoins, TestRollBackMayDropPartitions,
			TestLateFollowerAcceptsARestrictionInEffect, TestRejectionSleepsWhileItsTopicHasNoSubscriber,
			TestSignalsApplyBesideARejectedEdit, TestSignalsAfterARecoveryThatMovesNothing,
			TestSignalsAfterACorrectionThatMovesNothing, TestFollowerJudgesWithALeaderAndAGeneration,
			TestRewritingAFileDoesNotDelayIt, TestSlowlyWrittenFileMovesNothing,
		},
		"It tests ReuseMessages in a member that keeps its partitions.": {
			TestReusedMessagesArriveIntactAndInOrder, TestReuseMessagesUsesMemoryAgain,
			TestAPausedPartitionHoldsNoFinishedBuffer,
			TestAnErrorInAnEventKeepsItsReusedMessage, TestTheErrorOfRunKeepsItsReusedMessage,
			TestAnErrorKeepsItsMessageInAFetchOfMixedCodecs, TestLaterAttemptsGetTheOriginalOfAReusedMessage,
			TestReuseLeavesTheApplicationsMemoryAlone, TestTheLogOfAnInterceptorsPanicHoldsNoReusedBytes,
			TestACloneOutlivesItsHandlerAndCommits, TestMessagesMayBeKeptWithoutReuseMessages,
		},
		"It chooses the consumer protocol itself.": {
			TestGroupProtocolEndsRun, TestGroupProtocolRefusesCalls, TestHandOverAfterCoversPrepare,
			TestPartitionsMoveWithoutDescribe,
		},
		"It expects a leader to know that a partition's owner does not hand over.": {
			TestPrepareIsSkipped,
		},
		"It calls Rejoin.": {
			TestGenerationsDuringCallback, TestPause, TestPausedAtTheEnd, TestRejoinSendsTheLatestUserData,
			TestRestlessUserDataSettles, TestUserDataOfASlowPlugin, TestSlowUserDataCostsNoAssignment,
			TestRefreshKeepsALateCopyOfUserData, TestStuckHookDelaysOnlyOneRebalance,
		},
		"It needs labels, a capacity or nudges, which the broker cannot pass on.": {
			TestNudgedByWhoLeaves, TestNudgesOfStrangers, TestNudgesUnheard, TestSetCapacity, TestTrace,
		},
		"It expects moves to wait for OnPrepare, which takes a leader.": {
			TestMoveIsBoundedWhenPrepareHangs, TestPrepareHoldsUpNoOtherMove, TestPrepareWhileOldOwnerProcesses,
			TestQueueingDoesNotCountAgainstPrepareTimeout,
		},
		"It holds or awaits a JoinGroup or SyncGroup request.": {
			TestNotReadyInAnEndlessRebalance, TestReadAheadOutOfRange, TestReadyExpired, TestSyncNamesTheAssignor,
		},
		"It expects the log lines of a classic join.": {
			TestLogFollowsAMember,
		},
		"It counts members with DescribeGroups, which shows only classic groups.": {
			TestLeaveOnClose,
		},
		"Its HandOver.After is longer than the broker would wait.": {
			TestReadAheadEnds,
		},
		"kfake answers an outside commit to a consumer group with UNSUPPORTED_VERSION, unlike Kafka.": {
			TestReaderCommits,
		},
	}
}

// listedTests returns the names of the tests in the tables.
var listedTests = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{"TestConsumerProtocol": true}
	for _, test := range slices.Concat(append(slices.Collect(maps.Values(oneProtocol)), bothProtocols)...) {
		names[path.Ext(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name())[1:]] = true
	}
	return names
})

// brokerAssigns reports whether a test runs under the consumer protocol. It fails
// a test that is in neither table.
func brokerAssigns(t *testing.T) bool {
	if name, _, _ := strings.Cut(t.Name(), "/"); !listedTests()[name] {
		t.Errorf("%s is not in groupprotocol_rerun_test.go, want it in bothProtocols, "+
			"or in oneProtocol with the reason", name)
	}
	return embeddedtest.Protocol(t) != ""
}

// runnable drops the case "eager" under the consumer protocol, which has no
// eager rebalancing.
func runnable[T any](t *testing.T, cases map[string]T) map[string]T {
	if brokerAssigns(t) {
		delete(cases, "eager")
	}
	return cases
}

// heartbeats lists the heartbeat request keys of both group protocols.
var heartbeats = []kmsg.Key{kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat}

// keyFor returns ConsumerGroupHeartbeat if the test uses the consumer protocol.
// Under the classic protocol, it returns the given key.
func keyFor(t *testing.T, classic kmsg.Key) kmsg.Key {
	if brokerAssigns(t) {
		return kmsg.ConsumerGroupHeartbeat
	}
	return classic
}
