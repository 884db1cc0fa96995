// Package topicname checks the name of a topic as Kafka does.
package topicname

import (
	"fmt"
	"strings"
)

// Check refuses a name that Kafka does not allow for a topic.
func Check(name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if name == "" || name == "." || name == ".." || len(name) > 249 || strings.Trim(name, allowed) != "" {
		return fmt.Errorf("invalid topic name %q: use at most 249 letters, digits, dots, dashes and underscores", name)
	}
	return nil
}
