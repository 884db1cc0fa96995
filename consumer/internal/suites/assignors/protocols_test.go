package assignors

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestDrainInside,
		TestSetCapacityEndsDrain,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestActive,
			TestAssignorLooksElsewhere,
			TestAssignorThatDoesNotReturn,
			TestBadEditStartsNoRebalance,
			TestBadSignals,
			TestCommittedOffsetsAreRefused,
			TestCommittedOffsetsAreSilent,
			TestDecision,
			TestDescriptionBesideSticky,
			TestEditAndRollBack,
			TestEditOfAFunctionsConstraints,
			TestEditThatAddsASignal,
			TestEditThatMeansToStopReading,
			TestEditThatMovesNothing,
			TestEditThatNeedsLoadReports,
			TestEditWarmsUp,
			TestFollowerJudgesWithALeaderAndAGeneration,
			TestHalfWrittenFileMovesNothing,
			TestLag,
			TestLateFollowerAcceptsARestrictionInEffect,
			TestLeaderMovesBetweenMeasurements,
			TestLessIsKnown,
			TestMemberThatStartsWithBadRulesSaysSo,
			TestNegativeHoldDownUsesAnyEdit,
			TestNegativeHoldDownWaitsForARebalance,
			TestNewLeaderKeepsAnAcceptedConstraint,
			TestNoTryBeforeAPlan,
			TestNothingIsMeasuredInVain,
			TestOnlyTheLeadersFileCounts,
			TestPlanOfARoundThatIsOver,
			TestPlanTakesWhatIsKnown,
			TestRack,
			TestRate,
			TestRejectedEditNeverDecides,
			TestRejectionOutlastsARestartOfTheEligibleMember,
			TestRejectionSleepsWhileItsTopicHasNoSubscriber,
			TestRestrictionAppliesOnceItsMemberJoins,
			TestRewritingAFileDoesNotDelayIt,
			TestRollBackCancelsAnnouncedMoves,
			TestRollBackEndsHeadStarts,
			TestRollBackMayDropPartitions,
			TestRoundsSeeTheSame,
			TestSetLabels,
			TestSignalComesBack,
			TestSignalsAfterACorrectionThatMovesNothing,
			TestSignalsAfterARecoveryThatMovesNothing,
			TestSignalsApplyBesideARejectedEdit,
			TestSignalsHaveTheGroupRebalance,
			TestSilentBroker,
			TestSlowUserData,
			TestSlowlyWrittenFileMovesNothing,
			TestSpecDoesNotBlockTheEventLoop,
			TestTimeOfAnAssignor,
			TestToldBeforeCallbacks,
			TestTraceOfFailures,
			TestTriesOfAChainThatHangs,
			TestTriesThatHang,
			TestUnassignedWarningNamesTheFailure,
			TestUnmeasuredSignal,
			TestUptime,
			TestUserDataIsOfTheLastAssignment,
		},
		"It calls Rejoin.": {
			TestGenerationsDuringCallback,
			TestRefreshKeepsALateCopyOfUserData,
			TestRejoinSendsTheLatestUserData,
			TestRestlessUserDataSettles,
			TestSlowUserDataCostsNoAssignment,
			TestStuckHookDelaysOnlyOneRebalance,
			TestUserDataOfASlowPlugin,
		},
		"It needs labels, a capacity or nudges, which the broker cannot pass on.": {
			TestSetCapacity,
			TestTrace,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
