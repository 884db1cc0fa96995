package edit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/round"
)

// A case has the state of each part, and the accepted version.
func TestEditTransitions(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"1: the first version", "=a", "[accepted] a"},
		{"1: an edit", "=a =b", "[pending] a"},
		{"1: an undone edit", "=a =b drops =a", "[accepted] a"},
		{"1: a verdict goes with its version", "=a =b drops =c =b", "[pending] a"},
		{"1: and outlasts another file's edit", "=a,x =b,x drops =b,y", "[rejected pending] a,x"},
		{"2: it passes", "=a =b passes", "[accepted] b"},
		{"2: it fails", "=a =b fails", "[rejected] a"},
		{"2: its topic has no subscriber", "=a =b drops dormant", "[dormant] a"},
		{"2: it passes later", "=a =b drops passes", "[accepted] b"},
		{"2: each file by itself", "=a,x =b,y drops", "[rejected accepted] a,y"},
		{"3: the accepted plugin ends", "=a =b fails ends", "[forced] b"},
		{"3: a dry run does not accept it", "=a =b ends passes", "[forced] b"},
		{"4: a rebalance does", "=a =b fails ends follows", "[accepted] b"},
		{"4: a rejection outlasts a rebalance", "=a =b drops leads follows", "[rejected] a"},
		{"4: unless nothing can be pinned", "unpinned =a =b drops leads", "[pending] a"},
	} {
		e, _ := playEdits(t, c.script)
		var states []editState
		for i := range e.seen.parts {
			states = append(states, e.state(i))
		}
		if got := fmt.Sprintf("%s %s", states, e.accepted.name); got != c.want {
			t.Errorf("rule %s: %q gives %q, want %q", c.name, c.script, got, c.want)
		}
	}
}

func TestDryRunIsDue(t *testing.T) {
	for _, c := range []struct {
		name, script string
		now, inRound bool
	}{
		{"5: no edit", "=a leads 1h", false, false},
		{"5: at once", "=a leads =b", true, true},
		{"5: not again soon", "=a leads =b drops 9s", false, false},
		{"5: but after 10 s", "=a leads =b drops 10s", true, false},
		{"5: a request to rebalance may be lost", "=a leads =b passes 10s", true, false},
		{"5: it has decided", "=a leads =b passes leads 1h", false, false},
		{"5: it keeps the assignment", "=a leads =b passes confirms 1h", false, false},
		{"5: it is undone", "=a leads =b drops =a", true, false},
		{"5: and that is confirmed", "=a leads =b drops =a passes 1h", false, false},
		{"5: it has decided unaccepted", "unpinned =a leads =b leads", true, false},
		{"6: no edit", "=a follows 1h", false, false},
		{"6: at once", "=a follows =b", true, true},
		{"6: only once", "=a follows =b drops 1h", false, false},
		{"6: again after a rebalance", "=a follows =b drops follows", true, false},
		{"6: the request fails", "=a follows =b undescribed 9s", false, true},
		{"6: and is repeated", "=a follows =b undescribed 10s", true, true},
		{"6: nothing can be pinned", "unpinned =a follows =b", false, false},
		{"7: a dormant edit", "=a leads =b dormant", false, true},
		{"7: a failure on a follower", "=a follows =b fails", false, true},
		{"7: a failure on the leader", "=a leads =b fails", false, false},
		{"7: a forced edit", "=a follows =b fails ends", false, false},
		{"5 to 7 are off", "=a unjudged leads =b", false, false},
	} {
		e, at := playEdits(t, c.script)
		now, inRound := e.isDue(at, e.seen.name, e.led), e.isDueInRound()
		if now != c.now || inRound != c.inRound {
			t.Errorf("rule %s: after %q, due now and in a round = %v, %v, want %v, %v",
				c.name, c.script, now, inRound, c.now, c.inRound)
		}
	}
}

func TestEditsInARound(t *testing.T) {
	for _, c := range []struct {
		script, reported string
		origin           round.Origin
	}{
		{"=a", "a", round.UnknownPolicy},
		{"=a leads", "a", round.SamePolicy},
		{"=a leads follows", "a", round.UnknownPolicy},
		{"=a leads =b", "b", round.SamePolicy},
		{"=a leads =b drops", "a", round.SamePolicy},
		{"=a =b drops follows", "a", round.UnknownPolicy},
		{"=a follows =b passes", "b", round.OtherPolicy},
		{"=a leads =b passes confirms", "b", round.OtherPolicy},
		{"=a,x =b,x fails ends follows =b,y", "b,y", round.UnknownPolicy},
		{"unpinned =a leads =b drops", "b", round.OtherPolicy},
		{"unpinned =a =b follows", "b", round.UnknownPolicy},
	} {
		e, _ := playEdits(t, c.script)
		reported, origin := e.reported(), e.originFor(usedBy(e))
		if reported != c.reported || origin != c.origin {
			t.Errorf("%q: reported, origin = %q, %d, want %q, %d", c.script, reported, origin, c.reported, c.origin)
		}
	}
}

// verdicts has the results of a dry run, for the first part. The others pass.
var verdicts = map[string]error{
	"passes":  nil,
	"fails":   errFails,
	"drops":   dropError{error: errors.New("unread")},
	"dormant": dropError{error: errors.New("unread"), dormant: true},
}

// playEdits runs a script. "=a,x" gives the versions of two files.
func playEdits(t *testing.T, script string) (e *edits, now time.Time) {
	script, unpinned := strings.CutPrefix(script, "unpinned ")
	words := strings.Fields(script)
	e, now = new(newEdits(parseVersion(words[0], unpinned))), time.Unix(1e9, 0)
	for _, word := range words[1:] {
		verdict, isVerdict := verdicts[word]
		d, err := time.ParseDuration(word)
		switch {
		case err == nil:
			now = now.Add(d)
		case word[0] == '=':
			e.see(parseVersion(word, unpinned))
		case isVerdict:
			e.judge(now, e.seen, rejections{e.seen.parts[0].name: verdict}.of(e.seen))
		case word == "undescribed":
			e.postpone(now, e.seen.name)
		case word == "confirms":
			e.confirm(usedBy(e))
		case word == "ends":
			e.force(0)
		case word == "leads":
			e.noteLed(usedBy(e))
		case word == "follows":
			e.noteFollowed()
		case word == "unjudged":
			e.unjudged = true
		default:
			t.Fatalf("the script has %q, want a word of playEdits", word)
		}
	}
	return e, now
}

func parseVersion(word string, unpinned bool) version {
	v := version{name: word[1:]}
	for name := range strings.SplitSeq(v.name, ",") {
		p := part{name: name}
		if !unpinned {
			p.pin = context.WithoutCancel
		}
		v.parts = append(v.parts, p)
	}
	return v
}

func usedBy(e *edits) string {
	if e.pins() {
		return e.accepted.name
	}
	return e.seen.name
}
