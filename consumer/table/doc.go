// Package table keeps the latest value for each key of a topic in memory. It is
// meant for compacted topics. A table reads the topic from the beginning,
// becomes ready at the end offsets that it saw at startup, and then follows new
// records.
//
//	prices, err := table.New(table.Config[string, Price]{
//		Brokers: []string{"localhost:9092"},
//		Topic:   "prices",
//		Key:     table.String,
//		Value:   table.JSON[Price],
//	})
//	go func() { done <- prices.Run(ctx) }()
//	if err := prices.Wait(ctx); err != nil { ... }
//	price, ok := prices.Get("apple")
//
// A record with a nil value (a tombstone) deletes its key. Records of aborted
// transactions are left out.
//
// # Keys in several partitions
//
// A key changes partition if the topic grows or a producer's partitioner
// changes. Kafka has no order between partitions, so the timestamps decide: the
// key has the last record of the partition that has its newest timestamp. If
// two partitions have that timestamp and their last records differ, Run ends
// with [ErrAmbiguous].
//
// Kafka compacts each partition by itself, and removes a tombstone after
// delete.retention.ms. A value in another partition is then the key's only
// record. So delete such a key in each of its partitions.
//
// # Memory use
//
// The table holds one decoded copy of every key and value, plus 60 to 85 bytes
// of overhead per key. Empty map slots can add up to the size of V per key, so
// use a pointer for a large V. Prefetched records need additional memory, up to
// [Config.Buffer].
//
// A deleted key is remembered for one to two minutes, and for as long as a
// partition may have an older record of it that is unread. So the initial load
// also holds each key that has a tombstone or a skipped value, which MaxKeys
// does not count.
//
// [Config.MaxKeys] limits the number of keys. To save memory, decode only the
// fields that you need, return [ErrSkip] from [Config.Key] for unwanted keys,
// or read only some [Config.Partitions].
//
// # Topic changes
//
// If the topic does not exist, the table waits for it. New partitions are read
// from the beginning. If the topic is deleted, the table is emptied. If it is
// recreated, the table reads it from the beginning and is not ready until it
// has caught up.
//
// Kafka does not say which keys retention has deleted, so a running table keeps
// them. It also misses a tombstone that is removed before it is read.
//
// A table stays ready when partitions are added. If reading fails or Run has
// returned, the table keeps its values but is not ready.
package table
