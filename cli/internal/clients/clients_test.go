package clients

import (
	"strings"
	"testing"
)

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

func TestAdviceEndsInALineToPaste(t *testing.T) {
	for _, test := range []struct {
		name   string
		change Switch
		want   []string // the lines
	}{
		{
			name:   "Java",
			change: Switch{From: "range-even", To: "sticky", Clients: []Client{Java}},
			want: []string{
				javaProperty + "CooperativeStickyAssignor",
				"ctl migrate --from range-even --to cooperative-sticky,range-even --to cooperative-sticky",
			},
		},
		{
			name:   "librdkafka has no way in steps",
			change: Switch{From: "range-even", To: "sticky", Clients: []Client{Librdkafka}},
			want:   []string{"partition.assignment.strategy=cooperative-sticky"},
		},
		{
			name:   "a mixed group gets one protocol name",
			change: Switch{From: "range-even", To: "sticky", Clients: []Client{Java, Sarama}},
			want: []string{
				javaProperty + "CooperativeStickyAssignor",
				saramaField + "{sarama.NewBalanceStrategyCooperativeSticky()}",
				"ctl migrate --from range-even --to cooperative-sticky,range-even --to cooperative-sticky",
			},
		},
		{
			name:   "Sarama alone",
			change: Switch{From: "range-even", To: "sticky", Clients: []Client{Sarama}},
			want:   []string{saramaSticky.line, "ctl migrate --from range-even --to sticky,range-even --to sticky"},
		},
		{
			name:   "librdkafka stays eager",
			change: Switch{From: "range-even", To: "roundrobin", Clients: []Client{Librdkafka}},
			want: []string{
				"partition.assignment.strategy=roundrobin",
				"ctl migrate --from range-even --to roundrobin,range-even --to roundrobin",
			},
		},
		{
			name:   "the broker has no sticky",
			change: Switch{From: "range-even", To: "sticky", Clients: []Client{Librdkafka}, Broker: true},
			want:   []string{"", "group.remote.assignor=uniform"},
		},
		{name: "uniform stays", change: Switch{From: "uniform", To: "sticky", Broker: true}},
		{name: "kafka-go has none", change: Switch{To: "sticky", Clients: []Client{KafkaGo}}, want: []string{""}},
		{name: "no client has rules", change: Switch{From: "range-even", To: "rules:a.yaml"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.change.Program = "ctl"

			var got []string
			for _, advice := range test.change.Advise() {
				got = append(got, advice.Line)
			}

			if len(got) != len(test.want) || strings.Join(got, "\n") != strings.Join(test.want, "\n") {
				t.Errorf("lines of Advise = %q, want %q", got, test.want)
			}
		})
	}
}
