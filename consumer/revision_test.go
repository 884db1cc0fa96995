package consumer_test

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer"
)

func TestRevisionSetting(t *testing.T) {
	cfg := consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"t"}}
	t.Setenv("ASSIGNKIT_REVISION", " 5b1d\r\n")
	err := consumer.FromEnvironment(&cfg)
	if err != nil || cfg.Revision != "5b1d" {
		t.Errorf("revision %q, error %v", cfg.Revision, err)
	}
	for bad, want := range map[string]string{"\xff": "not UTF-8", strings.Repeat("x", 513): "has 513 bytes"} {
		t.Setenv("ASSIGNKIT_REVISION", bad)
		err = consumer.FromEnvironment(&cfg)
		if err == nil || !strings.Contains(err.Error(), "ASSIGNKIT_REVISION") {
			t.Errorf("from the environment: %v", err)
		}
		cfg.Revision = bad
		_, err = consumer.New(cfg)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("in the configuration: %v", err)
		}
	}
}
