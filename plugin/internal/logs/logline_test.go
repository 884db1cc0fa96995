package logs

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	hclog "github.com/hashicorp/go-hclog"
)

// A record forwarded from a plugin must look like one logged directly with
// slog.
func TestForwardedLogLinesEqualDirectOnes(t *testing.T) {
	tests := map[string]func(*slog.Logger){
		"levels": func(l *slog.Logger) {
			levels := []slog.Level{-8, slog.LevelDebug, -1, slog.LevelInfo, 2, slog.LevelWarn, slog.LevelError, 12}
			for _, level := range levels {
				l.Log(context.Background(), level, "a message")
			}
		},
		"kinds": func(l *slog.Logger) {
			l.Info("m", "text", "x y", "int", int64(9007199254740993), "negative", -1,
				"float", 1.5, "small", 1e-9, "bool", true, "none", nil)
		},
		"order": func(l *slog.Logger) { l.Info("m", "z", 1, "a", 2, "z", 3) },
		"groups": func(l *slog.Logger) {
			l.WithGroup("g").Info("m", "a", 1, slog.Group("h", "b", "c", "level", 7))
		},
		"slog's keys":    func(l *slog.Logger) { l.Warn("m", "level", "x", "msg", "y", "time", "z") },
		"hclog's keys":   func(l *slog.Logger) { l.Warn("m", "@module", "x") },
		"lists":          func(l *slog.Logger) { l.Info("m", "list", []any{"a", "b"}) },
		"awkward":        func(l *slog.Logger) { l.Info("a \"b\"\n\x1b\u2028", "k \"", "\xff\n") },
		"without a text": func(l *slog.Logger) { l.Info("") },
		"with":           func(l *slog.Logger) { l.With("w", 1).Error("m") },
	}

	for name, log := range tests {
		t.Run(name, func(t *testing.T) {
			var direct, wire, arrived bytes.Buffer
			dropTime := func(groups []string, a slog.Attr) slog.Attr {
				if len(groups) == 0 && a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime {
					return slog.Attr{}
				}
				return a
			}
			options := &slog.HandlerOptions{Level: slog.Level(-100), ReplaceAttr: dropTime}

			log(slog.New(levelled{slog.NewTextHandler(&direct, options)}))
			log(slog.New(levelled{NewHandler(&wire)}))
			host := slog.New(slog.NewTextHandler(&arrived, options))
			for line := range strings.Lines(wire.String()) {
				l := parseLogLine(strings.TrimSpace(line))
				l.log(context.Background(), host)
			}

			want := strings.ReplaceAll(direct.String(), `\xff`, "\uFFFD") // JSON can hold only valid UTF-8
			if arrived.String() != want {
				t.Errorf("the host logged\n%swant\n%sThe plugin sent\n%s", arrived.String(), want, wire.String())
			}
		})
	}
}

// levelled enables every log level, so that the test can compare how handlers
// format each level.
type levelled struct{ slog.Handler }

func (levelled) Enabled(context.Context, slog.Level) bool { return true }

func TestParseLogLineReadsHclog(t *testing.T) {
	var out bytes.Buffer
	l := hclog.New(&hclog.LoggerOptions{Name: "own", Level: hclog.Trace, Output: &out, JSONFormat: true})
	want := []slog.Level{slog.LevelDebug - 4, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError}
	for _, level := range []hclog.Level{hclog.Trace, hclog.Debug, hclog.Info, hclog.Warn, hclog.Error} {
		l.Log(level, "text", "n", 5, "s", "x")
	}

	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	for i, line := range lines {
		got := parseLogLine(line)
		if got.level != want[i] || got.message != "text" {
			t.Errorf("parseLogLine(%s) = %s %q, want %s \"text\"", line, got.level, got.message, want[i])
		}

		attrs := map[string]any{}
		for _, a := range got.attrs {
			attrs[a.Key] = a.Value.Any()
		}
		wantAttrs := map[string]any{"@module": "own", "n": int64(5), "s": "x"}
		if !reflect.DeepEqual(attrs, wantAttrs) {
			t.Errorf("parseLogLine(%s) has the attributes %v, want %v", line, attrs, wantAttrs)
		}
	}
}

func TestParseLogLineKeepsPlainLines(t *testing.T) {
	for _, line := range []string{
		"hello", "{", "{}", `{"a":1}`, `{"@message":"x"`, `{"@message":"x"} {}`, `{"@message":"x"}y`,
		`[{"@message":"x"}]`, `{"@level":"error"}`,
		strings.Repeat(`{"a":`, 5000), `{"@message":"x","a":` + strings.Repeat("[", 5000),
	} {
		if l := parseLogLine(line); l.level != slog.LevelInfo || l.message != line || l.attrs != nil {
			t.Errorf("parseLogLine(%.40q) = %s %.40q with %v, want the line as INFO without attributes",
				line, l.level, l.message, l.attrs)
		}
	}
}

func TestParseLogLineReadsLevelNames(t *testing.T) {
	levels := map[string]slog.Level{
		"WARN": slog.LevelWarn, "warning": slog.LevelWarn, "CRITICAL": slog.LevelError, "fatal": slog.LevelError,
		"Trace": -8, "": 0, "x": 0, "ERROR+2": 10,
	}

	for name, want := range levels {
		line, _ := json.Marshal(map[string]string{"@level": name, "@message": "m"})
		if l := parseLogLine(string(line)); l.level != want {
			t.Errorf("parseLogLine(%s) has the level %s, want %s", line, l.level, want)
		}
	}
}

func FuzzParseLogLine(f *testing.F) {
	f.Add(`{"@level":"info","@message":"m","@timestamp":"2026-01-01T00:00:00Z","a":{"b":[1,2.5,null,{"c":true}]}}`)
	f.Add(`{"@message":1,"@message":2,"n":1e999}`)
	f.Fuzz(func(t *testing.T, line string) {
		o, recorder := newTestOutput()
		o.Line(time.Unix(0, 0), line)

		for _, l := range recorder.all("") {
			if strings.Contains(l, "\n") {
				t.Errorf("the line %q is logged as %q, want one line", line, l)
			}
		}
	})
}
