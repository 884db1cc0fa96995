// Package grouplog knows how Kafka keeps groups in the topic __consumer_offsets: which partition a group is in, and what a record there says.
//
// What belongs here: hashes, keys, values. What does not: asking a cluster, which is for package live, reading the topic, which is for
// package stored, and the bytes that members send each other, which package protocol reads.
package grouplog
