// Package responses has tests only. They run a consumer through its public API
// against a fake cluster, on virtual time.
//
// One group of tests has a table for each request that the consumer sends. Each
// row gives an error code or an unusual response, how Java's client and
// franz-go react, and how this consumer must react. The other group checks the
// effect of each supported setting of Config.Sarama, and of a slow network.
package responses
