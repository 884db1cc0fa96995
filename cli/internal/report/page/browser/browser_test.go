// Package browser tests HTML reports in a real browser. It checks that they
// render, match the JSON output, make no network requests and work with the
// keyboard. It also runs the accessibility checker axe. It is a separate
// module, because nothing else needs a browser driver.
//
// It needs Chromium, and axe-core installed in this directory with npm ci.
package browser

import (
	"bytes"
	"context"
	"flag"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/assignkit/assignkit/cli"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

var shots = flag.String("shots", "", "write pictures of pages into this folder, to look at")

// patience is the browser's timeout for one test.
const patience = 3 * time.Minute

// A step is a browser action.
type step = chromedp.Action[chromedp.Void]

// A tab is a browser with one page.
type tab struct {
	context.Context
	t *testing.T

	mu       sync.Mutex
	asked    []string // URLs that the page requested, other than its own
	troubles []string // errors that the browser reported
}

// open starts a browser and has it load a page.
func open(t *testing.T, file string, before ...step) *tab {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium(t)), chromedp.UserDataDir(t.TempDir()), chromedp.WindowSize(1400, 1000),
		chromedp.DisableGPU)
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &tab{Context: ctx, t: t}
	address := (&url.URL{Scheme: "file", Path: file}).String()
	if err := chromedp.Listen(ctx, func(event any) { b.hear(event, address) }); err != nil {
		t.Fatal(err)
	}
	b.run(call(network.Enable, network.EnableParams{}), call(log.Enable, cdp.Empty{}))
	b.run(before...)
	b.run(chromedp.Navigate(address))
	return b
}

// chromium finds the browser by the names that distributions give it.
func chromium(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatal("there is no Chromium; Debian's package is called chromium")
	return ""
}

func (b *tab) hear(event any, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		if u := e.Request.URL; u != address && !strings.HasPrefix(u, address+"#") && u != "about:blank" {
			b.asked = append(b.asked, u)
		}
	case *runtime.EventExceptionThrown:
		b.troubles = append(b.troubles, e.ExceptionDetails.Text)
	case *log.EventEntryAdded:
		b.troubles = append(b.troubles, e.Entry.Text)
	}
}

// quiet fails the test if the page made a request or caused a browser error.
func (b *tab) quiet() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.asked) > 0 || len(b.troubles) > 0 {
		b.t.Errorf("the page asked for %q; the browser says %q", b.asked, b.troubles)
	}
}

func (b *tab) run(steps ...step) {
	b.t.Helper()
	if err := chromedp.Do(b, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// call returns an action that sends a Chrome DevTools Protocol command.
func call[P, R any](command cdp.Command[P, R], params P) step {
	return chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, command, params)
		return err
	})
}

// eval evaluates a JavaScript expression, and awaits it if it is a promise.
func eval[T any](b *tab, expression string) T {
	b.t.Helper()
	v, err := chromedp.Run(b, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// picture saves a screenshot, if screenshots are enabled.
func (b *tab) picture(name string) {
	b.t.Helper()
	if *shots == "" {
		return
	}
	png, err := chromedp.Run(b, chromedp.FullScreenshot(100))
	if err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*shots, name+".png"), png, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// dark emulates the dark colour scheme for a CSS media type, such as "print".
// An empty string selects the screen.
func dark(medium string) step {
	return call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Media: medium, Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}},
	})
}

func scripts(off bool) step {
	return call(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: off})
}

// simulate runs the simulate command on a scenario. It returns the path of the
// HTML report and the command's output.
func simulate(t *testing.T, scenario string, args ...string) (file, printed string) {
	t.Helper()
	in := filepath.Join(t.TempDir(), "scenario.yaml")
	if err := os.WriteFile(in, []byte(scenario), 0o644); err != nil {
		t.Fatal(err)
	}
	return page(t, append([]string{"simulate", in}, args...)...)
}

// page runs a command with --html. It returns the path of the HTML report and
// the command's output.
func page(t *testing.T, args ...string) (file, printed string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "page.html")
	var out, errs bytes.Buffer
	args = append(args, "--html", file)
	if code := cli.Main(t.Context(), args, cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs}); code != 0 {
		t.Fatalf("exit code %d: %s", code, &errs)
	}
	return file, out.String()
}
