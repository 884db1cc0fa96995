package embeddedtest

import (
	"strings"
	"time"

	"github.com/IBM/sarama"
)

// SettleProducers lets Sarama's producers come to rest before a transaction ends.
// Sarama then holds a mutex until the broker responds. A goroutine that is still
// handling the last Produce response would wait for it, and stop virtual time.
// [Main] calls it.
func SettleProducers() { sarama.DebugLogger = settlingLogger{sarama.DebugLogger} }

type settlingLogger struct{ sarama.StdLogger }

func (settlingLogger) Printf(format string, _ ...any) {
	if strings.Contains(format, "committing transaction") || strings.Contains(format, "aborting transaction") {
		time.Sleep(time.Nanosecond)
	}
}
