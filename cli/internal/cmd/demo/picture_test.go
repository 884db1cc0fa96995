package demo

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var picture = flag.String("picture", "", "run a demo, and write what its screen shows to this file, as an SVG that moves")

// Size and timing of the animation.
const (
	pictureColumns = 80
	pictureRows    = 23
	pictureEvery   = 400 * time.Millisecond // time between frames
	pictureLasts   = 16 * time.Second
)

// A film holds the frames of a screen recording, and the time of each frame.
type film struct {
	frames [][]row
	at     []time.Duration
}

// colours maps each text style to a CSS class in the SVG.
var colours = map[output.Style]string{output.Good: "g", output.Bad: "r", output.Changed: "y", output.Faint: "f", output.Bold: "b", output.Title: "b"}

// svg returns an animated SVG that shows one frame at a time. With
// prefers-reduced-motion, it shows only the last frame.
func (f *film) svg(lasts time.Duration) string {
	const (
		across = 8.43
		down   = 18
		margin = 12
	)
	var b strings.Builder
	width, height := int(math.Ceil(across*pictureColumns))+2*margin, down*pictureRows+2*margin
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img" aria-label="assignctl demo: consumer groups of three strategies go through the same changes">`, width, height, width, height)
	b.WriteString("\n<style>\ntext{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,monospace;fill:#d0d7de;white-space:pre}" +
		".g{fill:#3fb950}.r{fill:#ff7b72}.y{fill:#d29922}.f{fill:#6e7681}.b{font-weight:bold}\n.s{visibility:hidden;animation-iteration-count:infinite;animation-timing-function:step-end}\n")
	for i := range f.frames {
		from, to := 100*f.at[i].Seconds()/lasts.Seconds(), 100.0
		if i+1 < len(f.frames) {
			to = 100 * f.at[i+1].Seconds() / lasts.Seconds()
		}
		if i == 0 {
			from = 0
		}
		fmt.Fprintf(&b, "@keyframes k%d{0%%{visibility:hidden}%.2f%%{visibility:visible}%.2f%%{visibility:hidden}}#k%d{animation-name:k%d;animation-duration:%.1fs}\n", i, from, to, i, i, lasts.Seconds())
	}
	last := len(f.frames) - 1
	fmt.Fprintf(&b, "@media(prefers-reduced-motion:reduce){.s{animation:none!important}#k%d{visibility:visible}}\n</style>\n<rect width=\"100%%\" height=\"100%%\" rx=\"8\" fill=\"#0d1117\"/>\n", last)
	for i, rows := range f.frames {
		fmt.Fprintf(&b, "<g class=\"s\" id=\"k%d\">\n", i)
		for n, r := range rows {
			if len(r) == 0 {
				continue
			}
			fmt.Fprintf(&b, `<text x="%d" y="%d">`, margin, margin+down*(n+1)-4)
			for _, c := range r {
				var escaped bytes.Buffer
				_ = xml.EscapeText(&escaped, []byte(c.Text)) // writing to a buffer cannot fail
				if class := colours[c.Style]; class != "" {
					fmt.Fprintf(&b, `<tspan class="%s">%s</tspan>`, class, escaped.String())
				} else {
					b.Write(escaped.Bytes())
				}
			}
			b.WriteString("</text>\n")
		}
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.String()
}

// The SVG is well-formed for any names, and shows each frame once.
func TestPicture(t *testing.T) {
	v := fixed()
	v.members[0].name = `<b>&"`
	f := &film{frames: [][]row{v.rows(80, 20), fixed().rows(80, 20)}, at: []time.Duration{0, time.Second}}
	text := f.svg(2 * time.Second)
	d := xml.NewDecoder(strings.NewReader(text))
	groups := 0
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if e, ok := token.(xml.StartElement); ok && e.Name.Local == "g" {
			groups++
		}
	}
	if groups != 2 {
		t.Errorf("%d groups for two frames", groups)
	}
}

// TestFilm records the demo as an animated SVG. Without -picture, it records
// for one second to check that recording works. To update the docs, run:
//
//	go test ./cli/internal/cmd/demo -run Film -picture ../../../../docs/images/demo.svg
func TestFilm(t *testing.T) {
	t.Parallel()
	if *picture == "" {
		embeddedtest.Virtual(t, testFilm)
	} else {
		testFilm(t) // use the real clock, so that the published SVG shows real timings
	}
}

func testFilm(t *testing.T) {
	path, lasts := *picture, pictureLasts
	if path == "" {
		path, lasts = filepath.Join(t.TempDir(), "demo.svg"), time.Second
	}
	streams, _, _ := iostreams.Test("")
	streams.Size = size
	o := command(t, streams, "--members", "4", "--pace", "1s", "--duration", lasts.String())
	var f film
	var c *fake
	var s *show
	keys := []struct {
		after time.Duration
		key   byte
	}{{2800 * time.Millisecond, '3'}, {5 * time.Second, '1'}, {6 * time.Second, 'k'}, {11 * time.Second, '3'}, {13 * time.Second, '1'}}
	c = newFake(func(string) error {
		if s == nil {
			return nil
		}
		elapsed := time.Since(s.began)
		if len(keys) > 0 && elapsed >= keys[0].after {
			c.typed <- keys[0].key
			keys = keys[1:]
		}
		if n := len(f.at); n > 0 && elapsed < f.at[n-1]+pictureEvery {
			return nil
		}
		rows := s.view(time.Now()).rows(pictureColumns, pictureRows)
		if n := len(f.frames); n == 0 || !slices.EqualFunc(rows, f.frames[n-1], slices.Equal[row]) {
			f.frames, f.at = append(f.frames, rows), append(f.at, elapsed)
		}
		return nil
	})
	var err error
	s, err = newShow(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.play(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if len(f.frames) == 0 {
		t.Fatal("nothing was shown")
	}
	if err := os.WriteFile(path, []byte(f.svg(lasts)), 0o644); err != nil {
		t.Fatal(err)
	}
}
