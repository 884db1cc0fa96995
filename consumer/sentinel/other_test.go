//go:build !unix

package sentinel_test

import (
	"errors"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/sentinel"
)

func play(string) {}

func TestUnsupported(t *testing.T) {
	if err := new(sentinel.Sentinel).Check(sarama.NewConfig()); !errors.Is(err, sentinel.ErrUnsupported) {
		t.Errorf("Check = %v, want %v", err, sentinel.ErrUnsupported)
	}
}
