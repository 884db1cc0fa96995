// Package clients knows the common Kafka clients: how to recognise one from a
// member's ids, and which of its settings selects a strategy.
package clients

import (
	"regexp"
	"slices"
	"strings"
)

// A Client is the name of a Kafka client library.
type Client string

// The clients that can be recognised.
const (
	Java        Client = "Java"
	Librdkafka  Client = "librdkafka"
	FranzGo     Client = "franz-go"
	Sarama      Client = "Sarama"
	KafkaGo     Client = "kafka-go"
	KafkaJS     Client = "KafkaJS"
	Assignkit   Client = "assignkit"
	KafkaPython Client = "kafka-python"
	Connect     Client = "Kafka Connect"
	Streams     Client = "Kafka Streams"
)

// defaultIDs maps each default client ID that is a constant to its client.
var defaultIDs = map[string]Client{
	"rdkafka": Librdkafka, "kgo": FranzGo, "sarama": Sarama, "kafkajs": KafkaJS, "assignkit": Assignkit,
}

// kafkaGoSuffix follows PROGRAM@HOSTNAME in kafka-go's default client ID.
const kafkaGoSuffix = " (github.com/segmentio/kafka-go)"

// These match the default client IDs that hold a name or a version. Kafka
// Streams appends its suffix to any client.id.
var (
	streamsID = regexp.MustCompile(`-StreamThread-\d+-consumer$`)
	connectID = regexp.MustCompile(`^connector-consumer-.+-\d+$`)
	pythonID  = regexp.MustCompile(`^kafka-python-\d+\.\d+`)
)

// ByClientID returns the client that has this ID by default, or "".
func ByClientID(group, clientID string) Client {
	switch {
	case streamsID.MatchString(clientID):
		return Streams
	case connectID.MatchString(clientID):
		return Connect
	case pythonID.MatchString(clientID):
		return KafkaPython
	case strings.HasPrefix(clientID, "consumer-"+group+"-"):
		return Java
	case strings.HasSuffix(clientID, kafkaGoSuffix):
		return KafkaGo
	}
	return defaultIDs[clientID]
}

// ByMemberID returns the client that made the ID of a KIP-848 member, or "" if
// several encode their IDs like that.
func ByMemberID(id string) Client {
	switch {
	case len(id) == 24 && strings.HasSuffix(id, "=="):
		return FranzGo
	case len(id) == 22 && strings.ContainsAny(id, "+/"):
		return Librdkafka
	}
	return ""
}

// ByModel returns the client whose own assignor a specification models, or "".
func ByModel(spec string) Client {
	switch {
	case strings.HasPrefix(spec, "sarama-"):
		return Sarama
	case strings.HasPrefix(spec, "kafka-go-"):
		return KafkaGo
	}
	return ""
}

// LackRevisions reports whether a group's clients are known, and none of them
// can be assignkit's consumer. That may keep the client ID of a Sarama config.
func LackRevisions(used []Client) bool {
	return used != nil && !slices.Contains(used, Assignkit) && !slices.Contains(used, Sarama)
}

// AreApart reports whether the client IDs of some members prove that they do not
// all run in one pod. Java numbers the consumers of a process, and kafka-go
// names the machine.
func AreApart(group string, clientIDs []string) bool {
	numbered := map[string]bool{}
	machines := map[string]bool{}
	for _, id := range clientIDs {
		switch ByClientID(group, id) {
		case Java:
			if numbered[id] {
				return true
			}
			numbered[id] = true
		case KafkaGo:
			_, machine, _ := strings.Cut(id, "@")
			machines[machine] = true
		default: // the ID says nothing about its process
		}
	}
	return len(machines) > 1
}

// podSuffix matches the end of a pod's name in a Kubernetes Deployment: a hash
// of its template and five random characters. Both use this alphabet.
var podSuffix = regexp.MustCompile(
	`-[bcdfghjklmnpqrstvwxz24-9]{5,10}-[bcdfghjklmnpqrstvwxz24-9]{5}([^[:alnum:]]|$)`)

// BeforePodName reports whether a client ID holds the name of a pod, which
// changes with each deploy. It returns the part of the ID that stays.
func BeforePodName(clientID string) (prefix string, ok bool) {
	at := podSuffix.FindStringIndex(clientID)
	if at == nil {
		return "", false
	}
	return clientID[:at[0]+1], true
}
