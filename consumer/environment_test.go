package consumer_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// describedConfig returns a configuration with a rack, a capacity, labels and
// an instance id.
func describedConfig() consumer.Config {
	return consumer.Config{Group: "g", Rack: "r", Capacity: 3, Labels: map[string]string{"a": "b"}, InstanceID: "i"}
}

func TestFromEnvironmentKeepsFieldsWithoutAVariable(t *testing.T) {
	cfg := describedConfig()

	if err := consumer.FromEnvironment(&cfg); err != nil {
		t.Fatal(err)
	}

	if want := describedConfig(); !reflect.DeepEqual(cfg, want) {
		t.Errorf("FromEnvironment() left\n%+v\nwant\n%+v", cfg, want)
	}
}

func TestFromEnvironmentReplacesFields(t *testing.T) {
	t.Setenv("ASSIGNKIT_RACK", "north")
	t.Setenv("ASSIGNKIT_LABELS", " zone = n, tier=gold=1,x=")
	t.Setenv("ASSIGNKIT_CAPACITY", " 5")
	t.Setenv("ASSIGNKIT_INSTANCE_ID", "pod-1")
	t.Setenv("ASSIGNKIT_REVISION", " 5b1d\r\n")
	cfg := describedConfig()

	if err := consumer.FromEnvironment(&cfg); err != nil {
		t.Fatal(err)
	}

	want := consumer.Config{
		Group: "g", Rack: "north", Capacity: 5, InstanceID: "pod-1", Revision: "5b1d",
		Labels: map[string]string{"zone": "n", "tier": "gold=1", "x": ""},
	}
	if !reflect.DeepEqual(cfg, want) {
		t.Errorf("FromEnvironment() set\n%+v\nwant\n%+v", cfg, want)
	}
}

func TestFromEnvironmentRefusesInvalidVariables(t *testing.T) {
	const (
		labels       = "ASSIGNKIT_LABELS"
		capacity     = "ASSIGNKIT_CAPACITY"
		needsANumber = "must be a number, 1 or more"
	)
	tests := map[string]struct{ variable, value, want string }{
		"label without a value":      {variable: labels, value: "zone", want: `"zone" is not KEY=VALUE`},
		"trailing comma":             {variable: labels, value: "a=b,", want: `"" is not KEY=VALUE`},
		"label without a key":        {variable: labels, value: "=b", want: "is not KEY=VALUE"},
		"one key twice":              {variable: labels, value: "a=b,a=c", want: `"a" is set twice`},
		"overlong label":             {variable: labels, value: "a=" + strings.Repeat("x", 513), want: `label "a"`},
		"label is not UTF-8":         {variable: labels, value: "a=\xff", want: `label "a"`},
		"capacity is a word":         {variable: capacity, value: "many", want: needsANumber},
		"zero capacity":              {variable: capacity, value: "0", want: needsANumber},
		"negative capacity":          {variable: capacity, value: "-1", want: needsANumber},
		"capacity above the maximum": {variable: capacity, value: "1048577", want: needsANumber},
		"capacity overflows to 1":    {variable: capacity, value: "4294967297", want: needsANumber},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			// An error must not apply the valid variables either.
			t.Setenv("ASSIGNKIT_RACK", "north")
			t.Setenv("ASSIGNKIT_INSTANCE_ID", "pod-1")
			t.Setenv(labels, "zone=n")
			t.Setenv(capacity, "5")
			t.Setenv(test.variable, test.value)
			var cfg consumer.Config

			err := consumer.FromEnvironment(&cfg)

			if !mentions(err, test.variable) || !mentions(err, test.want) {
				t.Errorf("FromEnvironment() = %v, want an error with %s and %q", err, test.variable, test.want)
			}
			if !reflect.DeepEqual(cfg, consumer.Config{}) {
				t.Errorf("FromEnvironment() set %+v, want no change", cfg)
			}
		})
	}
}

func TestInvalidRevisionIsRefused(t *testing.T) {
	tests := map[string]struct{ revision, want string }{
		"not UTF-8": {revision: "\xff", want: "not UTF-8"},
		"overlong":  {revision: strings.Repeat("x", 513), want: "has 513 bytes"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"t"}}

			t.Setenv("ASSIGNKIT_REVISION", test.revision)
			if err := consumer.FromEnvironment(&cfg); !mentions(err, "ASSIGNKIT_REVISION") {
				t.Errorf("FromEnvironment() = %v, want an error that names ASSIGNKIT_REVISION", err)
			}

			cfg.Revision = test.revision
			if _, err := consumer.New(cfg); !mentions(err, test.want) {
				t.Errorf("New() = %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestFromEnvironmentParsesCloseTimeout(t *testing.T) {
	const unchanged = time.Hour
	tests := map[string]struct {
		value   string
		want    time.Duration
		wantErr bool
	}{
		"duration":        {value: "90s", want: 90 * time.Second},
		"spaces around":   {value: " 2m\r\n", want: 2 * time.Minute},
		"bare seconds":    {value: "70", want: 70 * time.Second},
		"empty":           {want: unchanged},
		"zero":            {value: "0", want: unchanged, wantErr: true},
		"negative":        {value: "-5s", want: unchanged, wantErr: true},
		"unit in words":   {value: "1 minute", want: unchanged, wantErr: true},
		"only a space":    {value: " ", want: unchanged, wantErr: true},
		"too many digits": {value: "99999999999999", want: unchanged, wantErr: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ASSIGNKIT_CLOSE_TIMEOUT", test.value)
			cfg := consumer.Config{CloseTimeout: unchanged}

			err := consumer.FromEnvironment(&cfg)

			if mentions(err, "ASSIGNKIT_CLOSE_TIMEOUT") != test.wantErr {
				t.Errorf("FromEnvironment() = %v, want an error that names the variable: %t", err, test.wantErr)
			}
			if cfg.CloseTimeout != test.want {
				t.Errorf("CloseTimeout for %q = %v, want %v", test.value, cfg.CloseTimeout, test.want)
			}
		})
	}
}
