package consumer_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) {
	embeddedtest.Rerun(t,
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
		TestForeignCommitIsNotSent,
		// Membership.
		TestStaticRestart, TestReadyOnlyWhileItRuns, TestReadyFenced, TestCoordinatorLostSaysWhy, TestDrain,
		TestSetCapacityEndsDrain, TestRebalanceEventsPairUp,
		// Readiness.
		TestNotReadyWithoutProgress, TestNotReadyWhileOnAssignFails, TestNotReadyWhileACallbackHangs,
		TestReadyStalled, TestReadyAfterADeletion,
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
	)
}

func brokerAssigns(t *testing.T) bool { return embeddedtest.Protocol(t) != "" }

// runnable drops the case "eager" under the consumer protocol, which has none.
func runnable[T any](t *testing.T, cases map[string]T) map[string]T {
	if brokerAssigns(t) {
		delete(cases, "eager")
	}
	return cases
}

// heartbeats are those of both group protocols.
var heartbeats = []kmsg.Key{kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat}

// keyFor returns the request that does the work of JoinGroup or Heartbeat in a test.
func keyFor(t *testing.T, classic kmsg.Key) kmsg.Key {
	if brokerAssigns(t) {
		return kmsg.ConsumerGroupHeartbeat
	}
	return classic
}
