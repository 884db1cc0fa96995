package main

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestCommandWithoutServers(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	missing := "not on PATH: etcd, kube-apiserver, kube-controller-manager, kubectl, prometheus; run this"
	missingMetrics := "kubectl, prometheus; run this, and add DIR/bin to PATH:\n\tmicromamba create"
	if runtime.GOOS != "linux" {
		missing = "this system is " + runtime.GOOS
		missingMetrics = missing
	}
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"", exitUsage, "usage:"},
		{"nothing", exitUsage, `no scenario or control "nothing"`},
		{"crash-loop/franz", exitUsage, `no scenario or control "crash-loop/franz"`},
		{"restart -controls=false", exitUsage, "must come before"},
		{"-parallel 0 restart", exitUsage, "-parallel is 0"},
		{"restart", exitFailed, missing},
		{"hpa-stuck-rollout", exitFailed, missingMetrics},
	} {
		var output strings.Builder
		code := command(t.Context(), strings.Fields(c.args), &output, &output)
		if code != c.code || !strings.Contains(output.String(), c.want) {
			t.Errorf("%+v: got %d and\n%s", c, code, &output)
		}
	}
}

func TestMarkdown(t *testing.T) {
	results := []*result{
		named(t, "restart", result{
			Loads: 1.5, Cold: 2, Delay: 3 * time.Second, stop: 7 * time.Second,
			rollout: 6 * time.Second, slowestWrite: 100 * time.Millisecond,
		}),
		named(t, "restart/plain", result{err: errors.New("no rollout")}),
	}
	const want = `
| experiment | limits | loads | cold | delay | lost | rollout | stop | slowest write |
|---|---|---|---|---|---|---|---|---|
| restart | missed | 1.50 | 2 | 3.0 s | 0 | 6 s | 7.0 s | 0.1 s |
| restart/plain | failed | - | - | - | - | - | - | - |
`
	judge(results)
	var got strings.Builder
	err := printResults(&got, results)
	if err != nil || got.String() != want[1:] {
		t.Errorf("got %v and\n%s\nwant%s", err, &got, want)
	}
}
