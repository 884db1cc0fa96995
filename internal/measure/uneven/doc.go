// Package uneven measures a consumer group's end-to-end latency under uneven
// load. Six members read 450 records a second from 48 partitions, which is 75%
// of their capacity. Handlers sleep instead of computing. The longer workloads
// have fewer and costlier records, and some setups have a model of an
// autoscaler.
//
// The benchmark is a test, because virtual time needs a test binary:
//
//	go test -tags e2e ./internal/measure/uneven -run TestReport -v -timeout 0 -report
//
// It runs the real consumer against an in-memory broker.
//
// The report has a row for each workload, mode and setup, with medians over the
// seeds. Repeated and lost records are totals. If a record is unfinished when
// the run ends, its age counts as its latency, so large latencies are lower
// bounds. A seed fixes the records, but not the order in which goroutines run.
//
// The flags are:
//
//	-workloads, -modes, -setups REGEX  select by whole name
//	-seeds N     runs per row
//	-each        also print each seed
//	-timeline    print each second and each move
//	-chart FILE  draw the mode one-slot as SVG
//
// TestDrawn compares load with sticky on workloads that seeds draw:
//
//	go test -tags e2e ./internal/measure/uneven -run TestDrawn -v -timeout 0 -drawn 100 -first 2001
package uneven
