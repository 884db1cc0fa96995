// Package delivery tests each way to receive records: handlers, batches,
// workers, Poll, Sarama handlers and the Reader, with Seek, Pause and retries.
// It has only tests, which use the public API and an embedded cluster.
package delivery
