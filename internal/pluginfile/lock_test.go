package pluginfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// sumOf returns a fake SHA-256.
func sumOf(digit string) string { return strings.Repeat(digit, 64) }

// anEntry returns a valid entry for this platform.
func anEntry(name string) Locked {
	return Locked{
		Name:      name,
		Version:   "1.4.0",
		Protocol:  ProtocolVersion,
		Assignor:  "team-" + name,
		Rebalance: "eager",
		SHA256:    map[string]string{Platform(): sumOf("a")},
	}
}

// lockText returns a lock file with one entry, after replacing the given text.
func lockText(line, by string) string {
	text := `version: 1
plugins:
  - name: pinned
    version: 1.4.0
    protocol: 1
    assignor: team-pinned
    rebalance: cooperative
    environment: [TZ]
    sha256:
      linux/amd64: ` + sumOf("a") + `
      darwin/arm64: ` + sumOf("b") + "\n"
	if !strings.Contains(text, line) {
		panic(line)
	}
	return strings.Replace(text, line, by, 1)
}

// bomb returns YAML whose nested aliases expand exponentially.
func bomb() string {
	var text strings.Builder
	text.WriteString("version: 1\na0: &a0 [x, x, x, x, x, x, x, x, x]\n")
	for i := range 20 {
		fmt.Fprintf(&text, "a%d: &a%d [%s]\n", i+1, i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	return text.String()
}

func TestReadLockRefusesInvalidFiles(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")

	tests := []struct{ name, text, want string }{
		{name: "empty", want: "it is empty; a lock file begins with \"version: 1\""},
		{name: "comments only", text: "# nothing\n", want: "it is empty"},
		{name: "null", text: "null\n", want: "not a lock file, which begins with \"version: 1\""},
		{
			name: "too large",
			text: "version: 1\n#" + strings.Repeat("x", maxLock),
			want: "larger than 1 MiB",
		},
		{name: "Latin-1", text: lockText("team-pinned", "caf\xe9"), want: "not in UTF-8"},
		{name: "zero bytes", text: "version: 1\x00\n", want: "control characters"},
		{name: "not YAML", text: "version: [\n", want: "line 2: "},
		{name: "a list", text: "- version: 1\n", want: "not a lock file, which begins with"},
		{name: "a word", text: "hello", want: "not a lock file"},
		{name: "without a version", text: "plugins: []\n", want: "begins with \"version: 1\""},
		{name: "version 0", text: "version: 0\n", want: "begins with \"version: 1\""},
		{
			name: "newer",
			text: "version: 2\nplugins: {of: another shape}\n",
			want: "it has format version 2, but this program reads version 1: upgrade the program",
		},
		{
			name: "unknown field",
			text: lockText("environment:", "enviroment:"),
			want: "line 8: field enviroment not found",
		},
		{name: "unknown field on top", text: "version: 1\nplugin: []\n", want: "plugin"},
		{
			name: "twice a key",
			text: lockText("protocol: 1", "name: other"),
			want: "line 5: mapping key \"name\" already defined",
		},
		{name: "twice a platform", text: lockText("darwin/arm64", "linux/amd64"), want: "linux/amd64"},
		{name: "second document", text: lockText("", "") + "---\nversion: 1\n", want: "second YAML document"},
		{
			name: "anchor",
			text: lockText("name: pinned", "name: &x pinned"),
			want: "line 3: anchors and aliases are not supported",
		},
		{name: "alias", text: "version: 1\nplugins: *x\n", want: "line 2: anchors and aliases"},
		{name: "bomb", text: bomb() + "plugins: []\n", want: "anchors"},
		{
			name: "merge",
			text: lockText("environment: [TZ]", "<<: {user-data: true}"),
			want: "\"<<\" is not supported",
		},
		{name: "tag", text: lockText("protocol: 1", "protocol: !!int 1"), want: "tags are not supported"},
		{name: "deep", text: "version: 1\nplugins: " + strings.Repeat("[", 10000), want: "depth"},
		{
			name: "many fields",
			text: "version: 1\nplugins: [{" + strings.Repeat("a: b, ", 70000) + "}]",
			want: "more than 64 fields",
		},
		{
			name: "many plugins",
			text: "version: 1\nplugins: [" + strings.Repeat("{},", 300000) + "]",
			want: "a list has more than 1000",
		},
		{name: "no number", text: lockText("protocol: 1", "protocol: one"), want: "one"},
		{name: "large number", text: "version: 99999999999999999999999\n", want: "line 1: "},
		{name: "name with a path", text: lockText("name: pinned", "name: ../pinned"), want: "invalid plugin name"},
		{name: "no name", text: lockText("name: pinned", "name: ''"), want: "invalid plugin name"},
		{name: "assignor", text: lockText("team-pinned", "team pinned"), want: "invalid assignor name"},
		{name: "rebalance", text: lockText("cooperative", "sometimes"), want: "eager or cooperative"},
		{name: "protocol 0", text: lockText("protocol: 1", "protocol: 0"), want: "\"protocol: 1\""},
		{name: "no version of its own", text: lockText("version: 1.4.0", "version: ''"), want: "version \"\""},
		{name: "control characters", text: lockText("version: 1.4.0", `version: "\e[2J"`), want: "printable"},
		{
			name: "no sums",
			text: "version: 1\nplugins: [{name: x, version: '1', protocol: 1, assignor: x, rebalance: eager}]\n",
			want: "no sha256",
		},
		{name: "short sum", text: lockText(sumOf("a"), "abc"), want: "64 lowercase hexadecimal digits"},
		{name: "capital sum", text: lockText(sumOf("a"), sumOf("A")), want: "64 lowercase hexadecimal digits"},
		{name: "platform", text: lockText("linux/amd64", "linux"), want: "invalid platform"},
		{
			name: "signal",
			text: lockText("environment: [TZ]", "signals: ['a b']"),
			want: "invalid signal name \"a b\"",
		},
		{
			name: "signals out of order",
			text: lockText("environment: [TZ]", "signals: [lag, heat]"),
			want: "\"lag\" and \"heat\" are duplicates or not sorted",
		},
		{
			name: "a signal twice",
			text: lockText("environment: [TZ]", "signals: [lag, lag]"),
			want: "are duplicates or not sorted",
		},
		{name: "variable", text: lockText("[TZ]", "['A=B']"), want: "invalid environment variable name"},
		{name: "variable twice", text: lockText("[TZ]", "[TZ, A, TZ]"), want: "TZ is listed twice"},
		{
			name: "variable of the host",
			text: lockText("[TZ]", "[PLUGIN_CLIENT_CERT]"),
			want: "names that begin with PLUGIN_ or ASSIGNKIT_PLUGIN are reserved",
		},
		{
			name: "mark of the host",
			text: lockText("[TZ]", "[ASSIGNKIT_PLUGIN_INSTANCE]"),
			want: "names that begin with PLUGIN_ or ASSIGNKIT_PLUGIN are reserved",
		},
	}

	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(folder(t), DefaultLock)
			write(t, path, c.text, 0o644)

			_, err := ReadLock(path)
			if !errors.Is(err, pluginerr.ErrLock) {
				t.Fatalf("ReadLock = %v, want ErrLock", err)
			}
			if !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("ReadLock = %v, want %q and the path in it", err, c.want)
			}
			if n := len(err.Error()); n > 1000 {
				t.Errorf("the error has %d bytes, want at most 1000", n)
			}
		})
	}

	// The text that most cases alter is itself valid.
	lock, err := parseLock([]byte(lockText("", "")))
	if err != nil || len(lock.Plugins) != 1 || lock.Plugins[0].Version != "1.4.0" {
		t.Errorf("parseLock = %+v, %v, want one plugin of version 1.4.0", lock, err)
	}
}

func TestLockRefusesDuplicatePlugin(t *testing.T) {
	text := lockText("", "")
	_, entry, _ := strings.Cut(text, "plugins:\n")

	_, err := parseLock([]byte(text + entry))

	const want = `plugin "pinned" is listed twice: remove one`
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("parseLock = %v, want %q", err, want)
	}
}

// The lock file does not depend on the order in which plugins were added.
func TestLockIsWrittenTheSame(t *testing.T) {
	onLinux, onMac := anEntry("pinned"), anEntry("pinned")
	onLinux.SHA256 = map[string]string{"linux/amd64": sumOf("1")}
	onMac.SHA256 = map[string]string{"darwin/arm64": sumOf("2")}
	script, number := anEntry("tenants"), anEntry("labels")
	script.SHA256 = map[string]string{AnyPlatform: sumOf("3")}
	script.Rebalance = "cooperative"
	script.OnAssignment = true
	script.UserData = true
	script.Environment = []string{"TZ", "LANG"}
	script.Signals = []string{"heat", "lag"}
	number.SHA256 = map[string]string{"linux/arm64": sumOf("4")}
	number.Version = "1.10" // YAML must not turn this version into a number
	all := []Locked{onLinux, onMac, script, number}

	for i := range all {
		for _, backwards := range []bool{false, true} {
			order := append(slices.Clone(all[i:]), all[:i]...)
			if backwards {
				slices.Reverse(order)
			}
			lock := &Lock{}
			for _, p := range order {
				lock.Add(p)
			}

			path := filepath.Join(folder(t), DefaultLock)
			if err := lock.Write(path); err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}

			golden.Check(t, filepath.Join("testdata", "assignors.lock"), text)
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o644 {
				t.Errorf("the lock file's mode = %v, %v, want 0644", info.Mode(), err)
			}
			if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
				t.Errorf("the folder holds %v, want only the lock file", left)
			}
		}
	}
}

func TestAddToLock(t *testing.T) {
	with := func(version, platform, digit string) Locked {
		p := anEntry("pinned")
		p.Version = version
		p.SHA256 = map[string]string{platform: sumOf(digit)}
		return p
	}

	tests := []struct {
		name string
		add  []Locked
		want map[string]string
	}{
		{
			name: "other platforms of the version stay",
			add:  []Locked{with("1", "linux/amd64", "1"), with("1", "linux/arm64", "2"), with("1", "linux/amd64", "3")},
			want: map[string]string{"linux/amd64": sumOf("3"), "linux/arm64": sumOf("2")},
		},
		{
			name: "those of another version go",
			add:  []Locked{with("1", "linux/amd64", "1"), with("2", "linux/arm64", "2")},
			want: map[string]string{"linux/arm64": sumOf("2")},
		},
		{
			name: "a script is for all",
			add:  []Locked{with("1", "linux/amd64", "1"), with("1", AnyPlatform, "2")},
			want: map[string]string{AnyPlatform: sumOf("2")},
		},
	}

	for _, c := range tests {
		lock := &Lock{}
		for _, p := range c.add {
			lock.Add(p)
		}

		if len(lock.Plugins) != 1 || !reflect.DeepEqual(lock.Plugins[0].SHA256, c.want) {
			t.Errorf("%s: Plugins = %+v, want one with the checksums %v", c.name, lock.Plugins, c.want)
		}
		if len(c.add[0].SHA256) != 1 {
			t.Errorf("%s: the first argument of Add now has the checksums %v, want its own one",
				c.name, c.add[0].SHA256)
		}
	}
}

func TestAddWithoutChecksumsKeepsTheOldOnes(t *testing.T) {
	entry := anEntry("pinned")
	want := entry.SHA256
	lock := &Lock{}
	lock.Add(entry)

	entry.SHA256 = nil
	lock.Add(entry)

	if got := lock.Plugins[0].SHA256; !reflect.DeepEqual(got, want) {
		t.Errorf("SHA256 = %v, want %v", got, want)
	}
}

func TestBadLockIsNotWritten(t *testing.T) {
	path := filepath.Join(folder(t), DefaultLock)
	write(t, path, "as it was", 0o644)
	bad := anEntry("x")
	bad.Rebalance = "never"

	if err := (&Lock{Plugins: []Locked{bad}}).Write(path); !errors.Is(err, pluginerr.ErrLock) {
		t.Errorf("Write = %v, want ErrLock", err)
	}
	if text, _ := os.ReadFile(path); string(text) != "as it was" {
		t.Errorf("the file holds %q, want it unchanged", text)
	}
}

// FuzzLock checks that parsing never panics, and that valid files round-trip.
func FuzzLock(f *testing.F) {
	f.Add([]byte(lockText("", "")))
	f.Add([]byte(lockText("[TZ]", "[]")))
	f.Add([]byte(bomb()))
	f.Add([]byte("version: 1\nplugins:\n"))
	f.Add([]byte("{version: 1, plugins: [{name: x, version: '1', protocol: 2, assignor: '0x1', rebalance: eager, " +
		"sha256: {any: " + sumOf("0") + "}}]}"))

	f.Fuzz(func(t *testing.T, data []byte) {
		lock, err := parseLock(data)
		if err != nil {
			return
		}

		text, err := lock.encode()
		if err != nil {
			t.Fatalf("encode of a parsed lock = %v, want nil", err)
		}
		again, err := parseLock(text)
		if err != nil {
			t.Fatalf("parseLock of an encoded lock = %v, want nil for\n%s", err, text)
		}
		twice, err := again.encode()
		if err != nil || !bytes.Equal(text, twice) {
			t.Fatalf("second encode = %v and\n%s\nwant\n%s", err, twice, text)
		}

		if len(again.Plugins) != len(lock.Plugins) {
			t.Fatalf("lock after a round trip = %+v, want %+v", again, lock)
		}
		for _, p := range lock.Plugins {
			same, _ := again.Find(p.Name)
			p.Environment = append([]string(nil), p.Environment...)
			if !reflect.DeepEqual(p, same) {
				t.Fatalf("entry after a round trip = %+v, want %+v", same, p)
			}
		}
	})
}

func TestLockInUTF16(t *testing.T) {
	data := []byte("\xff\xfe")
	for _, b := range []byte(strings.ReplaceAll(lockText("", ""), "\n", "\r\n")) {
		data = append(data, b, 0)
	}

	if l, err := parseLock(data); err != nil || len(l.Plugins) != 1 || l.Plugins[0].Version != "1.4.0" {
		t.Errorf("parseLock = %+v, %v, want one plugin of version 1.4.0", l, err)
	}
}

func TestUnsortedSignalsAreNotWritten(t *testing.T) {
	lock := &Lock{Plugins: []Locked{anEntry("x")}}
	lock.Plugins[0].Signals = []string{"lag", "heat"}

	if err := lock.Write(filepath.Join(folder(t), DefaultLock)); !errors.Is(err, pluginerr.ErrLock) {
		t.Errorf("Write with unsorted signals = %v, want ErrLock", err)
	}
}
