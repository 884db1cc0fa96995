package clients

import "testing"

func TestBeforePodName(t *testing.T) {
	for id, want := range map[string]string{
		"app@billing-7d9f8-b2x4k (github.com/segmentio/kafka-go)": "app@billing-",
		"billing-5c6b7d9f84-m7q9z":                                "billing-",
		"billing-5c6b7d9f84-m7q9z-3":                              "billing-",
		"billing-0":                                               "",
		"consumer-audit-trail-1":                                  "",
		"billing-7d9f8-b2x4kk":                                    "",
	} {
		if got, ok := BeforePodName(id); got != want || ok != (want != "") {
			t.Errorf("BeforePodName(%q) = %q, %t, want %q", id, got, ok, want)
		}
	}
}

func TestAreApart(t *testing.T) {
	for _, test := range []struct {
		a, b string
		want bool
	}{
		{a: "consumer-g-1", b: "consumer-g-1", want: true},
		{a: "consumer-g-1", b: "consumer-g-2"},
		{a: "sarama", b: "sarama"},
		{a: "web", b: "api"},
		{a: "app@a" + kafkaGoSuffix, b: "app@b" + kafkaGoSuffix, want: true},
		{a: "app@a" + kafkaGoSuffix, b: "app@a" + kafkaGoSuffix},
	} {
		if got := AreApart("g", []string{test.a, test.b}); got != test.want {
			t.Errorf("AreApart(%q, %q) = %t, want %t", test.a, test.b, got, test.want)
		}
	}
}

func TestByClientID(t *testing.T) {
	for id, want := range map[string]Client{
		"consumer-g-1":                          Java,
		"connector-consumer-silo-sink-12":       Connect,
		"connector-consumer-silo":               "",
		"g-ddbad0b1-StreamThread-1-consumer":    Streams,
		"consumer-g-x-StreamThread-12-consumer": Streams,
		"kafka-python-2.0.2":                    KafkaPython,
		"kafka-python-worker":                   "",
		"aiokafka-0.12.0":                       "",
	} {
		if got := ByClientID("g", id); got != want {
			t.Errorf("ByClientID(%q) = %q, want %q", id, got, want)
		}
	}
}
