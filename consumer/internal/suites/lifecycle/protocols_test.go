package lifecycle

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestAskedWhileItBegins,
		TestAssignFails,
		TestAssignIsRetriedPastItsTime,
		TestBatches,
		TestBrokerTroubleIsTold,
		TestBufferFollowsTheMemoryLimit,
		TestCloseInACallback,
		TestCloseInComposedCallback,
		TestCloseInDepth,
		TestCloseIsNoTrouble,
		TestCloseOnCallsStopAfterAFailure,
		TestCloseOnEndedContextDoesNotConnect,
		TestCloseOnLetsHandlersFinish,
		TestCloseReportsAFailedCommitBesideAStoredStart,
		TestCloseSaysWhatItGaveUp,
		TestCloseWhileConnecting,
		TestConnectErrorBeginsWithItsCause,
		TestConnectErrorSuggestsSecuritySettings,
		TestDrain,
		TestEndWhileAssignIsRetried,
		TestFirstConnectionIsLogged,
		TestFullIsNotStalled,
		TestHandlerFails,
		TestHandlerOutlivesTheDrain,
		TestLeaderMovedIsTold,
		TestManualCommits,
		TestMembersComeAndGo,
		TestNotReadyWhileACallbackHangs,
		TestNotReadyWhileOnAssignFails,
		TestNotReadyWithoutProgress,
		TestNothingIsCommittedPastAnUnprocessedRecord,
		TestOnlyAPossibleHandOverIsLoggedAsSkipped,
		TestReadErrorNamesThePlaceOnce,
		TestReadyAfterADeletion,
		TestReadyFenced,
		TestReadyOnlyWhileItRuns,
		TestReadyStalled,
		TestReadyWhileClosing,
		TestRun,
		TestSentinelMethodsAreGuarded,
		TestSkippedHandOverIsLogged,
		TestSpacesAroundBrokersAreIgnored,
		TestStalledReadingIsBegunAnew,
		TestStatsShowAFailingHandler,
		TestStuckHandler,
		TestTopicThatComesLater,
		TestUnclean,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestAssignorMethodsAreGuarded,
			TestCloseInAnAssignor,
			TestEagerAssignorIsLoggedOnce,
			TestEagerGroup,
			TestLeaderReportsUnassignedPartitions,
			TestSticky,
		},
		"It holds or awaits a JoinGroup or SyncGroup request.": {
			TestNotReadyInAnEndlessRebalance,
			TestReadyExpired,
		},
		"It expects the log lines of a classic join.": {
			TestLogFollowsAMember,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
