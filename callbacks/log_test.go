package callbacks_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func TestLog(t *testing.T) {
	const (
		member  = " group=billing member=billing-1 generation=7"
		added   = member + " current=4 added=orders[0-2,5] count=4"
		revoked = member + " current=0 removed=orders[1] count=1"
		lost    = revoked + ` reason=expired cause="unexpected EOF"`
	)
	tests := map[string]struct {
		level  slog.Level
		err    error // what each callback returns, or panics with
		panics bool
		want   []string
	}{
		"info": {level: slog.LevelInfo, want: []string{
			`level=INFO msg="partitions assigned"` + added,
			`level=INFO msg="partitions revoked"` + revoked,
			`level=WARN msg="partitions lost"` + lost,
		}},
		"debug": {level: slog.LevelDebug, want: []string{
			`level=DEBUG msg="assigning partitions"` + added,
			`level=INFO msg="partitions assigned"` + added,
			`level=DEBUG msg="revoking partitions"` + revoked,
			`level=INFO msg="partitions revoked"` + revoked,
			`level=DEBUG msg="losing partitions"` + lost,
			`level=WARN msg="partitions lost"` + lost,
		}},
		"error": {level: slog.LevelError, err: io.EOF, want: []string{
			`level=ERROR msg="assigning partitions failed"` + added + ` error=EOF`,
			`level=ERROR msg="revoking partitions failed"` + revoked + ` error=EOF`,
			`level=ERROR msg="losing partitions failed"` + lost + ` error=EOF`,
		}},
		"panic": {level: slog.LevelError, err: io.EOF, panics: true, want: []string{
			`level=ERROR msg="assigning partitions failed"` + added + ` error="panic: EOF"`,
			`level=ERROR msg="revoking partitions failed"` + revoked + ` error="panic: EOF"`,
			`level=ERROR msg="losing partitions failed"` + lost + ` error="panic: EOF"`,
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var calls journal
			app := calls.returning("a", test.err)
			if test.panics {
				app = calls.panicking("a", test.err)
			}
			var out bytes.Buffer
			cb := callbacks.Log(app, plain(&out, test.level))
			expired := loss(1)
			expired.Err = io.ErrUnexpectedEOF

			results := map[string]error{}
			results["Assigned"] = cb.Assigned(t.Context(), assignment(0, 1, 2, 5))
			results["Revoked"] = cb.Revoked(t.Context(), revocation(1))
			results["Lost"] = cb.Lost(t.Context(), expired)

			for method, err := range results {
				if !errors.Is(err, test.err) {
					t.Errorf("%s = %v, want %v", method, err, test.err)
				}
			}
			if got, want := out.String(), strings.Join(test.want, "\n")+"\n"; got != want {
				t.Errorf("log:\n%swant:\n%s", got, want)
			}
		})
	}
}

func TestLogWithoutLoggerUsesTheDefault(t *testing.T) {
	var out bytes.Buffer
	before := slog.Default()
	defer slog.SetDefault(before)
	slog.SetDefault(plain(&out, slog.LevelInfo))

	if err := callbacks.Log(nil, nil).Revoked(t.Context(), revocation(1)); err != nil {
		t.Errorf("Revoked = %v, want no error", err)
	}

	if want := "partitions revoked"; !strings.Contains(out.String(), want) {
		t.Errorf("log = %q, want it to contain %q", out.String(), want)
	}
}

func TestLogHasTheStackAndDurationOfAPanic(t *testing.T) {
	var out bytes.Buffer
	app := callbacks.Funcs{OnLost: func(context.Context, *callbacks.Loss) error { panic("x") }}
	cb := callbacks.Log(app, slog.New(slog.NewTextHandler(&out, nil)))

	_ = cb.Lost(t.Context(), loss(1))

	for _, want := range []string{"log_test.go", "took="} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("log = %q, want it to contain %q", out.String(), want)
		}
	}
}

func TestLogShortensPartitionLists(t *testing.T) {
	// Even numbers form no ranges. Those up to 524 fill the 1,000 bytes that a
	// list may have.
	evens := make([]int32, 1000)
	for i := range evens {
		evens[i] = int32(2 * i)
	}

	tests := map[string]struct {
		list []strategy.TopicPartitions
		want string // text that the log line must contain
	}{
		"one":                {list: orders(3), want: "added=orders[3] "},
		"two are no range":   {list: orders(0, 1), want: "added=orders[0,1] "},
		"three are a range":  {list: orders(0, 1, 2), want: "added=orders[0-2] "},
		"range among others": {list: orders(1, 3, 4, 5, 6, 9), want: "added=orders[1,3-6,9] "},
		"two topics": {
			list: append(orders(1), strategy.TopicPartitions{Topic: "payments", Partitions: []int32{0, 1, 2}}),
			want: `added="orders[1] payments[0-2]" `,
		},
		"over the limit":    {list: orders(evens...), want: `,524] ... 737 more" count=1000`},
		"ends at the limit": {list: orders(evens[:263]...), want: `,524] count=263`},
		"reaches the limit exactly": {
			list: []strategy.TopicPartitions{{Topic: "refunds", Partitions: evens}}, // a letter longer
			want: `,522] ... 738 more" count=1000`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			cb := callbacks.Log(nil, plain(&out, slog.LevelInfo))

			if err := cb.Assigned(t.Context(), &callbacks.Assignment{Added: test.list}); err != nil {
				t.Errorf("Assigned = %v, want no error", err)
			}

			if !strings.Contains(out.String(), test.want) {
				t.Errorf("log = %q, want it to contain %q", out.String(), test.want)
			}
		})
	}
}
