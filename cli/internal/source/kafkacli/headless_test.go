package kafkacli

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowsWithoutHeading(t *testing.T) {
	const id = "app" + someUUID
	for _, c := range []struct{ row, heading string }{
		{"g " + id + " /10.0.0.1 app 2 orders(0,1), audit(3)", "CONSUMER-ID"},
		{"g " + id + " pod-0 /10.0.0.1 app 2", "CONSUMER-ID"},
		{"g " + id + " /10.0.0.1 app 0 -", "CONSUMER-ID"},
		{"g Qk3xT0aB/y+9a1aZx8LmNw /0:0:0:0:0:0:0:1 rdkafka 1 5 t:4 5 t:4", "CONSUMER-ID"},
		{"g 10.0.0.9:9092  (1)  range Stable 3", "COORDINATOR"},
		{"g t 0 3 5 12 7 " + id + " /10.0.0.1 app", "PARTITION"},
		{"g t 0 5 12 7 my " + id + " /10.0.0.1 my app", "PARTITION"},
		{"orders 0 - 0 12 7 " + id + " app 10.0.0.1", "PARTITION"},
		{"/10.0.0.1 app orders 0,2", "CLIENT_HOST"},
		{"  lkc-1 | billing | 7 | 12 | 5 | a-1 |  | a | orders | 0", "Consumer Group"},
	} {
		for name, change := range changes {
			text := change(c.row + "\n")
			_, err := Read("f", strings.NewReader(text))
			got := fmt.Sprint(err)
			if !strings.Contains(got, "without their heading") || !strings.Contains(got, c.heading) {
				t.Errorf("%s: Read(%q) = %s, want a missing heading with %s", name, text, got, c.heading)
			}
			if !Is(text) {
				t.Errorf("%s: Is(%q) = false, want true", name, text)
			}
		}
	}
}

func TestRowsWithoutHeadingAmongOthers(t *testing.T) {
	_, rows, _ := strings.Cut(membersText, "\n")
	g := readOne(t, stateText+"\n"+rows)
	if got, want := fmt.Sprint(g.Notes), "line 4: skipped rows"; !strings.Contains(got, want) {
		t.Errorf("Notes = %s, want %q", got, want)
	}

	_, err := Read("f", strings.NewReader("g t 0 5 5 0 - - -\ng t 1 5 5 0 my app-1 /10.0.0.1 my app\n"))
	if got, want := fmt.Sprint(err), "without their heading"; !strings.Contains(got, want) {
		t.Errorf("Read = %s, want %q", got, want)
	}
}

func TestOtherTextIsNoRow(t *testing.T) {
	for _, text := range []string{
		"topics: {t: 4}\nmembers:\n  - {id: app" + someUUID + ", labels: {host: /10.0.0.1}, capacity: 2}\n",
		"members:\n  - id: a\n    owned: t:0,1\n    host: /10.0.0.1 # rack 2\n",
		"[2026-01-05 10:00:00,000] WARN Node 1 (/10.0.0.9:9092) is gone, attempt 2\n",
		"weights: [1, 2, 3, 4, 5]\n",
	} {
		if Is(text) {
			t.Errorf("Is(%q) = true, want false", text)
		}
	}
}
