# shellcheck shell=bash
# Tests on real brokers.

kubernetes_version=1.34.3

# one_broker runs the tests of the consumer and of the wrapper that never stop their broker.
one_broker() { gotest -tags 'e2e kafka' -short -p 1 -parallel 4 -run '^TestKafka(Wrapper)?$' ./consumer/internal/suites/realbrokers ./consumer/saramawrap; }

on_brokers() { # flags and packages for go test
	long
	gotest -tags 'e2e kafka' -timeout 30m -parallel 4 -run TestKafka "$@"
}

# consumer_brokers has a lane of its own: its tests run one after another, and take as long as all the rest.
consumer_brokers() { on_brokers ./consumer/internal/suites/realbrokers; }

other_brokers() {
	on_brokers -p 2 ./cli ./consumer/{transact,sentinel,table,metrics,saramagroup,saramawrap} \
		./consumer/internal/{fetch,groupclient} ./cli/internal/{brokerassign,cluster/live,cluster/connect} ./examples/plugins/host ./examples/rules
	(cd examples/kafkago && on_brokers .)
	(cd examples/libraries && on_brokers .)
}

# short_soak plays one round of faults in a classic group. It runs alone: on a busy machine, sessions could expire.
short_soak() { gotest -tags 'kafka soak' -timeout 20m -run '^TestSoak$' ./internal/e2e/soak -protocol classic -duration 0; }

# recorded is about Kafka itself, and what starts and stops it: no other code of ours can change what it finds.
recorded() { gotest -tags 'e2e kafka' -timeout 15m -parallel 4 ./internal/testkit/kafkatest ./internal/group/coordinator/recorded; }

# deploys runs alone: on a busy machine, warm-ups would miss their deadlines. It prefers servers that are on PATH.
deploys() {
	hash etcd kube-apiserver kube-controller-manager kubectl prometheus 2>/dev/null ||
		from_conda "kubernetes-$kubernetes_version" kubernetes-{server,client}="$kubernetes_version" etcd prometheus
	logs=$cache/kubernetes-logs # of the latest run
	rm -rf "$logs"
	go run ./internal/measure/kubernetes -controls=false -keep "$logs" hpa-stuck-rollout bad-oom bad-retries sidecar crash-loop restart
}
