// Package previewcheck has only tests. They check that package simulation shows
// an assignor the groups that real consumers show it, and ends with the same
// owners. A seed draws the policy, the scenario and edits of the policy. To
// replay one seed, or to run more:
//
//	go test -tags e2e ./consumer/internal/suites/previewcheck -seeded.first 7 -seeded.count 1
package previewcheck
