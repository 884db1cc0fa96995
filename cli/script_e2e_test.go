//go:build e2e

package cli

import "testing"

// TestEndToEndScripts is like TestScripts, for the scripts that build other
// programs, replay the manual or wait long.
func TestEndToEndScripts(t *testing.T) { runScripts(t, scripts(t, true)) }
