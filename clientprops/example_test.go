package clientprops_test

import (
	"fmt"
	"log"

	"github.com/assignkit/assignkit/clientprops"
)

func Example() {
	brokers, config, err := clientprops.Load("testdata/client.properties")
	if err != nil {
		log.Fatal(err)
	}
	// Pass brokers and config to sarama.NewClient, or set them as the Brokers
	// and Sarama fields of consumer.Config.
	fmt.Println(brokers)
	fmt.Println(config.Net.TLS.Enable, config.Net.SASL.Mechanism, config.Net.SASL.User)
	// Output:
	// [kafka-1.example.com:9093 kafka-2.example.com:9093]
	// true SCRAM-SHA-512 billing
}
