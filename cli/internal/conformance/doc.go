// Package conformance tests each feature of an assignment policy in each client
// or broker that can run the policy. It generates the table in
// docs/assign/use-in-other-clients.md from the results.
package conformance
