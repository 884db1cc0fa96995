package assignors

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each test that starts a member must be in one of these tables.
var (
	bothProtocols = []func(*testing.T){
		TestDrainIsRefusedInHandlersAndCallbacks,
		TestSetCapacityEndsDrain,
	}

	// oneProtocol is keyed by the reason why the tests run under only one.
	oneProtocol = map[string][]func(*testing.T){
		"It needs a client-side assignor.": {
			TestActiveSignalTriggersARebalanceAfterOneDryRun,
			TestAssignmentUsesEarlierSignalValues,
			TestAssignorDeadline,
			TestBadEditStartsNoRebalance,
			TestCallbacksWaitForOnAssignment,
			TestCloseWhileTheLeaderWaitsForASignal,
			TestDecisionExplainsTheAssignment,
			TestDryRunMeasuresASignalThatAnEditAdds,
			TestDryRunsStopAfterOneHangs,
			TestDryRunsStopIfTheFirstOfAChainHangs,
			TestEagerStickyRefusesLabelsAndCapacity,
			TestEditAndRollBackRebalanceTheGroup,
			TestEditChangesAFunctionsConstraints,
			TestEditThatMovesNothingStartsNoRebalance,
			TestEditThatNeedsLoadReportsAsksForARestart,
			TestEditWaitsForTheWarmUp,
			TestEditWhileConnectingGetsADryRun,
			TestEditWithAllowUnreadAppliesWithoutAWarning,
			TestFollowersDryRunHasALeaderAndAGeneration,
			TestGroupWorksIfUserDataNeverReturns,
			TestGrowingLagTriggersOneRebalancePerHoldDown,
			TestHalfWrittenFileMovesNothing,
			TestLagCountsFromTheCommitOrTheStart,
			TestLagFollowsAPartitionToItsNewLeader,
			TestLagIsMissingIfOffsetFetchGetsNoResponse,
			TestLagIsMissingIfOffsetFetchIsDenied,
			TestLateFollowerAcceptsARestrictionInEffect,
			TestLatestDataDecidesAfterRejoin,
			TestLeaderAssignsWithoutAFailingSignal,
			TestLeaderWarnsOnceOfSplitUnits,
			TestMemberConsumesWhileUserDataBlocks,
			TestMemberThatStartsWithBadRulesReportsThem,
			TestMembersReportUptimeOnlyIfTheirAssignorUsesIt,
			TestNegativeHoldDownRejectsNoEdit,
			TestNegativeHoldDownWaitsForARebalance,
			TestNewLeaderKeepsAnAcceptedConstraint,
			TestNoDryRunDelaysAnAssignment,
			TestNoDryRunWhileASignalIsLost,
			TestOnlyALeaderThatUsesASignalMeasuresIt,
			TestOnlyTheLeadersFileCounts,
			TestPartitionsOfASilentBrokerGetTheAverageLag,
			TestRackOverridesSaramasRackID,
			TestRateCountsArrivingRecords,
			TestRejectedEditNeverDecides,
			TestRejectionIsSuspendedWhileItsTopicHasNoSubscriber,
			TestRejectionOutlastsARestartOfTheEligibleMember,
			TestRejoinInARebalanceForSignalsGetsNewValues,
			TestRejoinWarnsOfAFailedSourceAndAppliesItsNextValues,
			TestRestrictionAppliesOnceItsMemberJoins,
			TestReturningSignalRestartsSpreadOnlyOnce,
			TestRewritingAFileDoesNotDelayIt,
			TestRollBackCancelsAnnouncedMoves,
			TestRollBackEndsHeadStarts,
			TestRollBackMayDropPartitions,
			TestRoundsOfARebalanceSeeTheSameSignals,
			TestSetLabels,
			TestSignalIsMeasuredOnceTheAssignorUsesIt,
			TestSignalReportsOneFailureAndItsRecovery,
			TestSignalWithoutAFunctionIsReportedMissing,
			TestSignalsApplyAfterACorrectionThatMovesNothing,
			TestSignalsApplyAfterARecoveryThatMovesNothing,
			TestSignalsApplyBesideARejectedEdit,
			TestSlowNoisySignalDoesNotKeepTheGroupRebalancing,
			TestSlowlyWrittenFileMovesNothing,
			TestSpecDoesNotBlockTheEventLoop,
			TestStaleAssignmentIsNotSent,
			TestTimeoutAboveTheRebalanceTimeout,
			TestTraceRecordsFailedAssignors,
			TestUnassignedWarningNamesTheFailure,
			TestUserDataReflectsTheLastAssignment,
			TestWrapperAroundAFallback,
		},
		"It calls Rejoin.": {
			TestChangingUserDataCausesNoFurtherRebalance,
			TestRebalancesDuringACallbackAreReportedInOrder,
			TestRefreshKeepsALateCopyOfUserData,
			TestRejoinSendsTheLatestUserData,
			TestSlowUserDataMissesNoAssignment,
			TestStuckHookDelaysOnlyOneRebalance,
			TestUserDataOfASlowPlugin,
		},
		"It needs labels, a capacity or nudges, which the broker cannot pass on.": {
			TestSetCapacity,
			TestTraceRecordsRebalances,
		},
	}
)

func init() { apitest.List(bothProtocols, oneProtocol) }

// TestConsumerProtocol runs tests again with only Config.GroupProtocol changed.
func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, bothProtocols...) }
