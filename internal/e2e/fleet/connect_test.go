//go:build kafka && python && unix

package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestKafkaConnect(t *testing.T) {
	allowed, other := newScript(t), newScript(t)
	cluster := kafkatest.Start(t, kafkatest.Config{ClassPath: []string{jar(t), compileWorker(t)}})
	cluster.Client().Create(t, "orders", 1)
	const client, broker = "io.github.assignkit.ClientAssignor", "io.github.assignkit.BrokerAssignor"

	t.Run("nothing allowed", func(t *testing.T) {
		w := startWorker(t, cluster)
		// A consumer configures any listed class before it checks the type.
		for _, class := range []string{client, broker} {
			properties := []string{
				"partition.assignment.strategy=" + class, "bootstrap.servers=" + cluster.Addrs()[0],
				"assignkit.command=" + string(other), "assignkit.strategy=sticky",
			}
			if class == broker {
				properties = append(properties, "assignkit.brokers="+cluster.Addrs()[0])
			}
			const validate, fix = "connector-plugins/Worker$Sink/config/validate", "-Dassignkit.allowed.command="
			w.want(w.put(validate, class, "consumer.override.", properties), `"error_count":0`)
			w.want(w.put(validate, class, "own.", properties), fix)
			w.want(w.run(class, properties...), fix)
		}
	})
	t.Run("one command allowed", func(t *testing.T) {
		w := startWorker(t, cluster, "-Dassignkit.allowed.command="+string(allowed),
			"-Dassignkit.allowed.strategy=sticky", "consumer.partition.assignment.strategy="+client,
			"consumer.assignkit.command="+string(allowed), "consumer.assignkit.strategy=sticky")
		w.want(w.run("command", "assignkit.command="+string(other)), "-Dassignkit.allowed.command=")
		w.want(w.run("strategy", "assignkit.strategy=range"), "-Dassignkit.allowed.strategy=")
		w.want(w.run("timeout", "assignkit.timeout.ms=9000"), `"tasks":[{"id":0,"state":"RUNNING"`)
	})

	if starts := allowed.starts(t); !slices.Equal(starts, []string{"serve --strategy sticky"}) {
		t.Errorf("the allowed command ran as %q", starts)
	}
	if starts := other.starts(t); len(starts) > 0 {
		t.Errorf("the connector's command ran as %q", starts)
	}
}

// compileWorker returns the folder of classes of a worker and its connector.
func compileWorker(t *testing.T) string {
	t.Helper()
	classes := compile(t, "Worker.java")
	services := filepath.Join(classes, "META-INF", "services")
	check(t, os.MkdirAll(services, 0o700))
	manifest := filepath.Join(services, "org.apache.kafka.connect.sink.SinkConnector")
	check(t, os.WriteFile(manifest, []byte("Worker$Sink"), 0o600))
	return classes
}

// A worker is the REST API of a Kafka Connect worker.
type worker struct {
	t   *testing.T
	url string
}

// startWorker runs a worker until the test ends. A setting is a JVM option or a
// KEY=VALUE for the worker.
func startWorker(t *testing.T, cluster *kafkatest.Cluster, settings ...string) worker {
	t.Helper()
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	cmd := cluster.Java("Worker", "bootstrap.servers="+cluster.Addrs()[0], "listeners=http://127.0.0.1:0",
		"plugin.discovery=service_load", "key.converter="+converter, "value.converter="+converter,
		"metric.reporters=", // the jar must recognise a worker without JmxReporter too
		"offset.storage.file.filename="+filepath.Join(t.TempDir(), "offsets"))
	for _, setting := range settings {
		if strings.HasPrefix(setting, "-") {
			cmd.Args = slices.Insert(cmd.Args, 1, setting)
		} else {
			cmd.Args = append(cmd.Args, setting)
		}
	}
	cmd.Stderr = t.Output()
	in, _ := cmd.StdinPipe() // StdinPipe and StdoutPipe fail only after Start
	out, _ := cmd.StdoutPipe()
	check(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		cmd.Process.Kill()
		cmd.Wait()
	})
	w := worker{t: t}
	_, err := fmt.Fscan(out, &w.url)
	check(t, err)
	return w
}

// run creates a connector with consumer overrides, and returns its status once
// its task runs or has failed.
func (w worker) run(name string, overrides ...string) (status string) {
	w.t.Helper()
	w.want(w.put("connectors/"+name+"/config", name, "consumer.override.", overrides), `"type":"sink"`)
	eventually(w.t, "the task of "+name, func() bool {
		status = w.request(http.MethodGet, "connectors/"+name+"/status", nil)
		return strings.Contains(status, `"tasks":[{`)
	})
	return status
}

// put sends a connector's configuration, with a prefix before each KEY=VALUE.
func (w worker) put(path, name, prefix string, properties []string) string {
	w.t.Helper()
	config := map[string]string{"name": name, "connector.class": "Worker$Sink", "topics": "orders"}
	for _, property := range properties {
		key, value, _ := strings.Cut(property, "=")
		config[prefix+key] = value
	}
	body, err := json.Marshal(config)
	check(w.t, err)
	return w.request(http.MethodPut, path, body)
}

func (w worker) request(method, path string, body []byte) string {
	w.t.Helper()
	request, err := http.NewRequestWithContext(w.t.Context(), method, w.url+path, bytes.NewReader(body))
	check(w.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	check(w.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(w.t, err)
	return string(text)
}

func (w worker) want(response, part string) {
	w.t.Helper()
	if !strings.Contains(response, part) {
		w.t.Errorf("the response lacks %s: %.1000s", part, response)
	}
}
