// Package deploycheck tests rolling deploys with real consumers, a model of
// Kubernetes' Deployment controller and a simulated cluster, on virtual time. It
// has only tests. This prints a table of internal/measure/kubernetes/README.md:
//
//	go test -tags e2e ./consumer/internal/suites/deploycheck -run TestRollout -v -all -timeout 1h
package deploycheck
