package kafkago

import (
	"context"
	"errors"
	"log"

	"github.com/segmentio/kafka-go"
)

// Before consumes with kafka-go until ctx ends or process fails.
func Before(ctx context.Context, cfg kafka.ReaderConfig, process func([]byte) error) error {
	r := kafka.NewReader(cfg)
	for ctx.Err() == nil {
		m, err := r.FetchMessage(ctx)
		if err != nil {
			log.Print(err) // the Reader rejoins by itself
			continue
		}
		if err := process(m.Value); err != nil {
			return errors.Join(err, r.Close())
		}
		if err := r.CommitMessages(ctx, m); err != nil {
			log.Print(err) // the record may be delivered again
		}
	}
	return r.Close()
}
