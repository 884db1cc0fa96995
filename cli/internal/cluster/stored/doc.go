// Package stored reads groups out of the topic __consumer_offsets of a running cluster, record by record, and keeps what is in force.
//
// What belongs here: reading a partition of that topic to its end, and the newest record of each key. What does not: what the bytes of a record
// mean, which package grouplog knows, and asking coordinators, which is for package live. Nothing here changes anything in a cluster.
//
// It takes Read on the topic, which lets its holder see every group: brokers give it to nobody by themselves.
package stored
