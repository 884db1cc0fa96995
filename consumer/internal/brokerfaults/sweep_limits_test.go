package brokerfaults_test

// A kafkaLimit is a violation that no client of Kafka can prevent.
type kafkaLimit struct {
	name string
	// explains is called at the end of a run, with its mutex held.
	explains func(*sweepRun, sweepViolation) bool
}

// kafkaLimits is the whole list. Keep each entry narrow, give its reason, and
// describe it in docs/limitations.md. A fault of ours never belongs here.
var kafkaLimits = []kafkaLimit{}
