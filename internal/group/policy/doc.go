// Package policy holds code that is shared by everything that runs an assignor.
// It runs the leader's [Round], encodes user data, retries a failed assignor,
// and gives a changed policy a dry run.
package policy
