package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"
)

// Metric is the name of the external metric that an HPA can use.
const Metric = "members-needed"

const (
	adapterService = "adapter"
	metricsGroup   = "external.metrics.k8s.io"
	metricsVersion = "v1beta1"
	metricsAPI     = metricsGroup + "/" + metricsVersion
	targetsPath    = "/targets"
)

// A Source supplies a namespace's metric. Its methods are called concurrently.
type Source interface {
	// Targets returns the addresses that Prometheus scrapes, by the pod's name.
	Targets() map[string]string
	// Value returns the value of [Metric].
	Value(ctx context.Context) (float64, error)
}

// AddSource serves a namespace's metric until remove is called.
func (c *Cluster) AddSource(namespace string, source Source) (remove func()) {
	c.sources.Store(namespace, source)
	return func() { c.sources.Delete(namespace) }
}

// startAdapter serves the external metrics API in KEDA's place, and the list
// of targets for Prometheus. It returns its address.
func (c *Cluster) startAdapter(ctx context.Context) (string, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /apis/"+metricsAPI, serveDiscovery)
	mux.HandleFunc("GET /apis/"+metricsAPI+"/namespaces/{namespace}/"+Metric, c.serveMetric)
	mux.HandleFunc("GET "+targetsPath, c.serveTargets)
	server := &http.Server{Handler: mux}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	c.servers.Go(func() {
		err := server.ServeTLS(listener, c.path(certificateFile), c.path(keyFile))
		c.fail(fmt.Errorf("serving external metrics: %w", err))
	})
	address := listener.Addr().(*net.TCPAddr)
	return address.String(), c.registerAdapter(ctx, address)
}

func (c *Cluster) registerAdapter(ctx context.Context, address *net.TCPAddr) error {
	certificate, err := os.ReadFile(c.path(certificateFile))
	if err != nil {
		return err
	}
	err = c.Send(ctx, http.MethodPost, "/api/v1/namespaces/default/services", Object{
		"metadata": Object{"name": adapterService},
		"spec":     Object{"type": "ExternalName", "externalName": address.IP.String()},
	})
	if err != nil {
		return err
	}
	err = c.Send(ctx, http.MethodPost, "/apis/apiregistration.k8s.io/v1/apiservices", Object{
		"metadata": Object{"name": metricsVersion + "." + metricsGroup},
		"spec": Object{
			"group": metricsGroup, "version": metricsVersion, "groupPriorityMinimum": 100, "versionPriority": 100,
			"service":  Object{"namespace": "default", "name": adapterService, "port": address.Port},
			"caBundle": certificate,
		},
	})
	if err != nil {
		return err
	}
	return c.await(ctx, "/apis/"+metricsAPI)
}

func serveDiscovery(w http.ResponseWriter, _ *http.Request) {
	resource := Object{"name": Metric, "kind": "ExternalMetricValueList", "namespaced": true, "verbs": []string{"get"}}
	respond(w, Object{
		"apiVersion": "v1", "kind": "APIResourceList", "groupVersion": metricsAPI, "resources": []Object{resource},
	})
}

func (c *Cluster) serveMetric(w http.ResponseWriter, r *http.Request) {
	source, found := c.sources.Load(r.PathValue("namespace"))
	if !found {
		http.NotFound(w, r)
		return
	}
	value, err := source.(Source).Value(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	item := Object{
		"metricName": Metric, "value": fmt.Sprintf("%.3f", value), "timestamp": time.Now().Format(time.RFC3339),
	}
	respond(w, Object{"apiVersion": metricsAPI, "kind": "ExternalMetricValueList", "items": []Object{item}})
}

// serveTargets names each instance by its pod. A real pod keeps its address when
// its container restarts, and ours does not.
func (c *Cluster) serveTargets(w http.ResponseWriter, _ *http.Request) {
	targets := []Object{}
	for namespace, source := range c.sources.Range {
		for pod, address := range source.(Source).Targets() {
			labels := Object{"instance": fmt.Sprint(namespace, "/", pod)}
			targets = append(targets, Object{"targets": []string{address}, "labels": labels})
		}
	}
	respond(w, targets)
}

func respond(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}
