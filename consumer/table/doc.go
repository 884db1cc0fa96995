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
// A record with a nil value (a tombstone) deletes its key. Each key should
// appear in only one partition, as it does when producers partition by key. If
// a key appears in several partitions, the record that is read last wins.
//
// # Memory use
//
// The table holds one decoded copy of every key and value, plus 45 to 60 bytes
// of overhead per key. Empty map slots can add up to the size of V per key, so
// use a pointer for a large V. Prefetched records need additional memory, up to
// [Config.Buffer].
//
// [Config.MaxKeys] limits the number of keys. To save memory, decode only the
// fields that you need, return [ErrSkip] for unwanted records, or read only
// some [Config.Partitions].
//
// # Topic changes
//
// If the topic does not exist, the table waits for it. New partitions are read
// from the beginning. If the topic is deleted, the table is emptied. If it is
// recreated, the table reads it from the beginning and is not ready until it
// has caught up.
//
// A table stays ready when partitions are added. Avoid adding partitions to a
// compacted topic, because a key's records can then end up in several
// partitions. If reading fails or Run has returned, the table keeps its values
// but is not ready.
package table
