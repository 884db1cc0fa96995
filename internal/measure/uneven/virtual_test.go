//go:build e2e && !kafka

package uneven

import "testing"

// reportCluster returns nil, so that the report runs on virtual time.
func reportCluster(*testing.T) *cluster { return nil }
