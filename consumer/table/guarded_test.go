package table_test

import (
	"errors"
	"log/slog"
	"runtime"
	"testing"

	"github.com/assignkit/assignkit/consumer/table"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestPanicOrGoexitEndsRun(t *testing.T) {
	type config = table.Config[any, string]
	for how, fail := range map[string]func(){
		"panic": func() { panic("no") }, "panic with ErrSkip": func() { panic(table.ErrSkip) },
		"Goexit": runtime.Goexit,
	} {
		for where, change := range map[string]func(*config){
			"Key":      func(c *config) { c.Key = func([]byte) (any, error) { fail(); return 0, nil } },
			"Value":    func(c *config) { c.Value = func([]byte) (string, error) { fail(); return "", nil } },
			"OnChange": func(c *config) { c.OnChange = func(table.Change[any, string]) { fail() } },
			"OnDecodeError": func(c *config) {
				c.Key = func([]byte) (any, error) { return nil, errors.New("no") }
				c.OnDecodeError = func(*table.DecodeError) error { fail(); return nil }
			},
			"hashing, under the lock": func(c *config) { c.Key = func(b []byte) (any, error) { return b, nil } },
		} {
			embeddedtest.RunVirtual(t, how+" in "+where, func(t *testing.T) {
				c := embeddedtest.Start(t, embedded.Options{},
					embedded.Topic{Name: "t", Partitions: 1, Records: []int{1}})
				cfg := config{
					Brokers: c.Addrs(), Sarama: embeddedtest.ConfigFor(c.Addrs()), Topic: "t", Value: table.String,
					Key: func(b []byte) (any, error) { return string(b), nil }, Logger: slog.New(slog.DiscardHandler),
				}
				change(&cfg)
				tb, err := table.New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				go func() { _ = tb.Run(t.Context()) }()
				waited := tb.Wait(t.Context())
				closed := tb.Close()
				if waited == nil || closed == nil || tb.Len() > 1 {
					t.Errorf("Wait returned %v, and Close %v", waited, closed)
				}
			})
		}
	}
}
