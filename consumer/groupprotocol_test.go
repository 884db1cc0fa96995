package consumer

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A classic member states whether the broker may convert its group to the
// consumer protocol.
func TestConversionSetting(t *testing.T) {
	custom := []strategy.Assignor{sticky.Assignor{}}
	tests := map[string]struct {
		cfg     Config
		want    protocol.Conversion
		wantErr string
	}{
		"default":                          {cfg: Config{InstanceID: "i"}, want: protocol.ConversionIfPlain},
		"a custom assignor states nothing": {cfg: Config{Assignors: custom}},
		"the default assignor, set explicitly": {
			cfg:  Config{Assignors: []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}},
			want: protocol.ConversionIfPlain,
		},
		"allowed": {cfg: Config{Assignors: custom, Conversion: ConversionAllow}, want: protocol.ConversionAllowed},
		"refused": {cfg: Config{Conversion: ConversionRefuse}, want: protocol.ConversionRefused},
		"unknown": {cfg: Config{Conversion: "no"}, wantErr: `invalid Conversion "no"`},
		"refused under the consumer protocol": {
			cfg:     Config{Conversion: ConversionRefuse, GroupProtocol: GroupProtocolConsumer},
			wantErr: "classic",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.Brokers = []string{"localhost:9092"}
			test.cfg.Group = "g"
			test.cfg.Topics = []string{"t"}

			c, err := New(test.cfg)

			if test.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), test.wantErr) {
					t.Errorf("New() = %v, want an error with %q", err, test.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatalf("New() = %v, want nil", err)
			}
			if got := c.cfg.statedConversion(); got != test.want {
				t.Errorf("statedConversion() = %v, want %v", got, test.want)
			}
		})
	}
}
