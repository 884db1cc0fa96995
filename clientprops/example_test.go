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
	// Pass both to sarama.NewClient, or as Brokers and Sarama to consumer.New.
	fmt.Println(brokers)
	fmt.Println(config.Net.TLS.Enable, config.Net.SASL.Mechanism, config.Net.SASL.User)
	// Output:
	// [kafka-1.example.com:9093 kafka-2.example.com:9093]
	// true SCRAM-SHA-512 billing
}
