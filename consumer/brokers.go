package consumer

import (
	"fmt"
	"net"
	"strings"
)

// trimBrokers returns a copy without the spaces that splitting "a:1, b:1" at
// its commas leaves.
func trimBrokers(brokers []string) []string {
	trimmed := make([]string, len(brokers))
	for i, addr := range brokers {
		trimmed[i] = strings.TrimSpace(addr)
	}
	return trimmed
}

func checkBrokers(config string, brokers []string) (errs []error) {
	if len(brokers) == 0 {
		errs = append(errs, fmt.Errorf("consumer: no brokers; set %s.Brokers to their addresses, host:port", config))
	}
	for _, addr := range brokers {
		_, _, err := net.SplitHostPort(addr)
		if err != nil {
			errs = append(errs, fmt.Errorf("consumer: Brokers: invalid address %q; %s", addr, addressFix(addr)))
		}
	}
	return errs
}

// addressFix says how to correct an invalid address.
func addressFix(addr string) string {
	scheme, _, isURL := strings.Cut(addr, "://")
	switch {
	case strings.Contains(addr, ","):
		return "give each address its own element, as strings.Split does"
	case isURL:
		return fmt.Sprintf("leave out %q, and set any TLS or SASL in the field Sarama", scheme+"://")
	}
	return "use host:port, as in localhost:9092"
}
