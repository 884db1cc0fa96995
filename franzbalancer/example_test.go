package franzbalancer_test

import (
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func Example() {
	balancer, err := franzbalancer.New(strategy.Cooperative(sticky.Assignor{}), franzbalancer.Options{
		Labels: map[string]string{"tier": "gold"}, Capacity: 2,
	})
	if err != nil {
		log.Fatal(err)
	}
	options := []kgo.Opt{ // pass these options to kgo.NewClient
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("payments"), kgo.Rack("eu-1a"),
		kgo.Balancers(balancer), kgo.WithHooks(balancer),
	}
	fmt.Println(balancer.ProtocolName(), kgo.ValidateOpts(options...))
	// Output: cooperative-sticky <nil>
}
