package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
)

func TestWatchedGroup(t *testing.T) {
	registry, standard := prometheus.NewRegistry(), prometheus.DefaultRegisterer
	prometheus.DefaultRegisterer = registry
	defer func() { prometheus.DefaultRegisterer = standard }()
	cluster := kfake.MustCluster()
	defer cluster.Close()
	mux := http.NewServeMux()
	group, err := newWatchedGroup(cluster.ListenAddrs(), saramaConfig(), mux)
	if err != nil {
		t.Fatal(err)
	}
	defer group.Close()
	response := httptest.NewRecorder()
	mux.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/ready", nil))
	if response.Code != http.StatusServiceUnavailable {
		t.Errorf("before Consume, the probe responds with %d", response.Code)
	}
	families, err := registry.Gather()
	if err != nil || len(families) == 0 {
		t.Errorf("got %d metrics, and the error %v", len(families), err)
	}
}
