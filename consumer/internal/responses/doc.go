// Package responses has tests only. They run a consumer through its public API
// against a fake cluster, on virtual time.
//
// One group of tests has a table for each request that the consumer sends. A
// row is an error code or an odd response, with what Java's client and franz-go
// do about it, and what this consumer must do. The other group sees the effect
// of each setting of Config.Sarama that is documented as honoured.
package responses
