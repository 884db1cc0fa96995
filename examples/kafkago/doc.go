// Package kafkago has the code of docs/migrate/from-kafka-go.md: one service,
// written with segmentio/kafka-go and with assignkit. It is a module of its
// own, so that assignkit does not depend on kafka-go.
//
// Its test moves a running group from one to the other and back, on a real
// broker:
//
//	go -C examples/kafkago test -tags kafka -v .
package kafkago
