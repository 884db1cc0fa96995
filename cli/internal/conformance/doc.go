// Package conformance tests each feature of a policy in each host, and generates
// the table in docs/any-client.md from the outcomes.
package conformance
