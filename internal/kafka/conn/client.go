package conn

import "github.com/IBM/sarama"

// NewClient is like [sarama.NewClient], but it never changes conf, and the
// client negotiates request versions with every kind of broker.
//
// For a host name of Azure Event Hubs, Sarama overwrites Version with 1.0. Its
// requests then silently lose newer fields, such as the member that fences a
// transaction.
func NewClient(addrs []string, conf *sarama.Config) (sarama.Client, error) {
	if conf == nil {
		conf = sarama.NewConfig()
	}
	own := *conf
	client, err := sarama.NewClient(addrs, &own)
	if err != nil {
		return nil, err
	}

	lowered := !own.Version.IsAtLeast(conf.Version)
	if lowered && conf.ApiVersionsRequest {
		own.Version = conf.Version
		// From 3.9, Sarama sends ApiVersions 4, on which Event Hubs is reported
		// to reset the connection.
		if own.Version.IsAtLeast(sarama.V3_9_0_0) {
			own.Version = sarama.V3_8_0_0
		}
	}
	return client, nil
}

// VersionHint returns a suffix for an error about a version that is too old. It
// is empty unless Sarama may have set that version itself.
func VersionHint(version sarama.KafkaVersion) string {
	if version != sarama.V1_0_0_0 {
		return ""
	}
	return " (for Azure Event Hubs, Sarama's constructors write 1.0.0 into the configuration that they are given)"
}
