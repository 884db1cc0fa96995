package membership

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestNewReportsEveryMissingField(t *testing.T) {
	_, err := New(Config{Heartbeat: time.Minute, Session: -1})

	for _, want := range []error{ErrNoGroup, ErrNoOffers} {
		if !errors.Is(err, want) {
			t.Errorf("New() = %v, want %v", err, want)
		}
	}
}

func TestNewRefusesInvalidDurations(t *testing.T) {
	tests := map[string]struct {
		cfg  Config
		want string
	}{
		"negative": {
			cfg:  Config{RetryMax: -1},
			want: "invalid longest retry duration -1ns",
		},
		"heartbeat as long as the session": {
			cfg:  Config{Heartbeat: 45 * time.Second},
			want: "heartbeat interval 45s must be shorter than session timeout 45s",
		},
		"two errors": {
			cfg:  Config{Session: -1},
			want: "duration -1ns; it cannot be negative\nmembership: heartbeat",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.Group = "g"
			test.cfg.Offers = []Offer{{Name: "range"}}

			_, err := New(test.cfg)

			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("New() = %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestNewRefusesAttributesThatStickyCannotEncode(t *testing.T) {
	tests := map[string]struct {
		cfg  Config
		want error
	}{
		"default capacity": {cfg: Config{Capacity: 1}},
		"other capacity":   {cfg: Config{Capacity: 2}, want: ErrSticky},
		"labels":           {cfg: Config{Labels: map[string]string{"tier": "gold"}}, want: ErrSticky},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.Group = "g"
			test.cfg.Offers = []Offer{{Name: "range"}, {Name: "sticky"}}

			_, err := New(test.cfg)

			if !errors.Is(err, test.want) {
				t.Errorf("New() = %v, want %v", err, test.want)
			}
		})
	}
}
