package clientprops_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/clientprops"
)

func TestConfigHasTheIsolationLevel(t *testing.T) {
	for text, want := range map[string]sarama.IsolationLevel{
		"client.id=a":                      sarama.ReadUncommitted,
		"isolation.level=read_uncommitted": sarama.ReadUncommitted,
		"isolation.level=read_committed":   sarama.ReadCommitted,
	} {
		_, config, err := clientprops.Load(write(t, text))
		if err != nil {
			t.Fatal(err)
		}

		if got := config.Consumer.IsolationLevel; got != want {
			t.Errorf("%s: IsolationLevel = %d, want %d", text, got, want)
		}
	}
}
