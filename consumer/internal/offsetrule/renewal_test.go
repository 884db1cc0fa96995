package offsetrule

import "testing"

func TestRenewal(t *testing.T) {
	// The application has committed offset 10, and the partition has stopped.
	manual := func(delivered Position, sought int64) Renewal {
		return Renewal{
			Offset: 10, Covered: Position{0, 10}, Delivered: delivered, Sought: sought, Manual: true, Stopped: true,
		}
	}
	for _, c := range []struct {
		name    string
		renewal Renewal
		want    bool
	}{
		{"1: offset 0 is known", Renewal{Offset: 0, Trusted: true}, true},
		{"1: an unknown offset", Renewal{Offset: NoOffset, Trusted: true, Stopped: true}, false},
		{"1: a transaction", Renewal{Offset: 10, Transacts: true, Trusted: true, Stopped: true}, false},
		{"2: handlers run", Renewal{Offset: 10}, false},
		{"2: but commit through the member", Renewal{Offset: 10, Trusted: true}, true},
		{"2: or have stopped", Renewal{Offset: 10, Stopped: true}, true},
		{"3: all is committed", manual(Position{0, 10}, 0), true},
		{"3: a later record is delivered", manual(Position{0, 11}, 0), false},
		{"3: a seek back", manual(Position{1, 10}, 4), false},
		{"3: a seek forward", manual(Position{1, 10}, 14), false},
		{"3: a seek that has led nowhere yet", manual(Position{1, 10}, NoOffset), false},
		{"3: a seek to the committed offset", manual(Position{1, 10}, 10), true},
		{"3: and a record after it", manual(Position{1, 11}, 10), false},
		{"3: the member chooses the offsets", Renewal{Offset: 10, Delivered: Position{1, 11}, Trusted: true}, true},
	} {
		if got := c.renewal.IsSafe(); got != c.want {
			t.Errorf("rule %s: IsSafe() = %v, want %v", c.name, got, c.want)
		}
	}
}
