// Package policy holds code that is shared by everything that runs an assignor.
// It runs the leader's [Round], encodes user data, retries a failed assignor,
// and runs a changed policy on trial.
package policy
