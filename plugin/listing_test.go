package plugin

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// testConfig returns a configuration for the plugins in dir. Its private folder
// has a path short enough for sockets.
func testConfig(t testing.TB, dir string) Config {
	t.Helper()
	private, err := os.MkdirTemp("", "ak")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(private) })

	return Config{
		StartTimeout: patience, CallTimeout: patience,
		Lock: filepath.Join(dir, DefaultLock), Folders: []string{dir}, Private: private,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
}

// sumOfSelf returns the checksum of the test binary, which acts as every
// plugin.
var sumOfSelf = sync.OnceValues(func() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	_, sum, err := Sum(self)
	return sum, err
})

// selfEntry returns a lock file entry for the test binary under the given name.
// The entry describes an eager assignor called "sticky".
func selfEntry(t testing.TB, name string) Locked {
	t.Helper()
	sum, err := sumOfSelf()
	if err != nil {
		t.Fatal(err)
	}

	p := anEntry(name)
	p.Assignor = "sticky"
	p.Version = "0.0.0"
	p.SHA256[Platform()] = sum
	return p
}

// lockSelf writes a lock file that lists the test binary under each of the
// given names.
func lockSelf(t testing.TB, cfg Config, names ...string) *Lock {
	t.Helper()
	lock := &Lock{}
	for _, name := range names {
		lock.Add(selfEntry(t, name))
	}
	relock(t, cfg, lock)
	return lock
}

func relock(t testing.TB, cfg Config, lock *Lock) {
	t.Helper()
	if err := lock.Write(cfg.Lock); err != nil {
		t.Fatal(err)
	}
}

func TestDescribe(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	path := executable(t, dir, "sticky")

	got, err := Describe(context.Background(), cfg, path, "PATH")
	if err != nil {
		t.Fatal(err)
	}

	platform, sum, err := Sum(path)
	if err != nil || platform != Platform() {
		t.Fatalf("Sum = %s, %v, want %s", platform, err, Platform())
	}
	if got.Name != "sticky" || got.Assignor != "sticky" || got.Version != "0.0.0" {
		t.Errorf("Name, Assignor, Version = %q, %q, %q, want sticky, sticky, 0.0.0",
			got.Name, got.Assignor, got.Version)
	}
	if got.Protocol != ProtocolVersion || got.Rebalance != "eager" {
		t.Errorf("Protocol, Rebalance = %d, %q, want %d, eager", got.Protocol, got.Rebalance, ProtocolVersion)
	}
	if got.SHA256[Platform()] != sum || len(got.SHA256) != 1 {
		t.Errorf("SHA256 = %v, want only %s for %s", got.SHA256, sum, Platform())
	}
	if len(got.Environment) != 1 {
		t.Errorf("Environment = %q, want one variable", got.Environment)
	}
	if entries, _ := os.ReadDir(cfg.Private); len(entries) != 0 {
		t.Errorf("the private folder holds %v, want nothing", entries)
	}

	for _, name := range []string{"sticky", "assignor-", "assignor-Sticky", "assignor-a b"} {
		if _, err := Describe(context.Background(), cfg, filepath.Join(dir, name)); !errors.Is(err, ErrUnsafe) {
			t.Errorf("Describe(%q) = %v, want ErrUnsafe", name, err)
		}
	}
}

func TestFind(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	cfg.Folders = append(cfg.Folders, filepath.Join(dir, "missing"))

	if got, err := Find(cfg); err != nil || len(got) != 0 {
		t.Fatalf("Find in an empty folder = %v, %v, want nothing", got, err)
	}

	executable(t, dir, "sticky")
	lock := lockSelf(t, cfg, "sticky")
	entry := lock.Plugins[0]
	for _, name := range []string{"changed", "gone"} {
		entry.Name = name
		lock.Add(entry)
	}
	relock(t, cfg, lock)
	write(t, filepath.Join(dir, "assignor-changed"), "#!/bin/sh\n", 0o755)
	write(t, filepath.Join(dir, "assignor-new"), "#!/bin/sh\n", 0o755)
	write(t, filepath.Join(dir, "assignor-New"), "#!/bin/sh\n", 0o755)
	if err := os.Mkdir(filepath.Join(dir, "assignor-sources"), 0o755); err != nil {
		t.Fatal(err)
	}
	want := []struct {
		name            string
		hasPath, locked bool
		err             error
	}{
		{name: "New", hasPath: true, err: ErrUnsafe},
		{name: "changed", hasPath: true, locked: true, err: ErrChanged},
		{name: "gone", locked: true, err: ErrNotFound},
		{name: "new", hasPath: true, err: ErrNotLocked},
		{name: "sticky", hasPath: true, locked: true},
	}

	got, err := Find(cfg)

	if err != nil || len(got) != len(want) {
		t.Fatalf("Find = %+v, %v, want %d plugins", got, err, len(want))
	}
	for i, w := range want {
		g := got[i]
		hasPath, locked := g.Path != "", g.Locked != nil
		if g.Name != w.name || hasPath != w.hasPath || locked != w.locked || !errors.Is(g.Err, w.err) {
			t.Errorf("Find()[%d] = %+v, want %+v", i, g, w)
		}
	}
}

func TestFindLooksBesideTheLockFileByDefault(t *testing.T) {
	dir := folder(t)
	write(t, filepath.Join(dir, "assignor-new"), "#!/bin/sh\n", 0o755)

	got, err := Find(Config{Lock: filepath.Join(dir, DefaultLock)})

	if err != nil || len(got) != 1 || got[0].Name != "new" {
		t.Errorf("Find = %+v, %v, want the plugin new", got, err)
	}
}

func TestSumKnowsPlatforms(t *testing.T) {
	elfHead := func(class, data, abi byte, machine uint16) string {
		head := make([]byte, 64)
		copy(head, "\x7fELF")
		head[4] = class
		head[5] = data
		head[7] = abi
		order := binary.ByteOrder(binary.LittleEndian)
		if data == 2 {
			order = binary.BigEndian
		}
		order.PutUint16(head[18:], machine)
		return string(head)
	}

	windows := make([]byte, 100)
	copy(windows, "MZ")
	windows[60] = 80
	copy(windows[80:], "PE\x00\x00\x64\x86")

	tests := []struct {
		name, content string
		want          string // the platform, or part of the error
	}{
		{name: "script", content: "#!/usr/bin/env python3\nPK\x03\x04", want: "any"},
		{name: "ELF with the System V ABI", content: elfHead(2, 1, 0, 62), want: "linux/amd64"},
		{name: "ELF with the Linux ABI", content: elfHead(2, 1, 3, 62), want: "linux/amd64"},
		{name: "ELF for FreeBSD", content: elfHead(2, 1, 9, 62), want: "freebsd/amd64"},
		{name: "ELF for NetBSD", content: elfHead(2, 1, 2, 183), want: "netbsd/arm64"},
		{name: "ELF for 64-bit ARM", content: elfHead(2, 1, 0, 183), want: "linux/arm64"},
		{name: "ELF for 32-bit ARM", content: elfHead(1, 1, 0, 40), want: "linux/arm"},
		{name: "ELF for s390x", content: elfHead(2, 2, 0, 22), want: "linux/s390x"},
		{name: "ELF for big-endian PowerPC", content: elfHead(2, 2, 0, 21), want: "linux/ppc64"},
		{name: "ELF for little-endian PowerPC", content: elfHead(2, 1, 0, 21), want: "linux/ppc64le"},
		{name: "ELF for RISC-V", content: elfHead(2, 1, 0, 243), want: "linux/riscv64"},
		{name: "Mach-O for ARM", content: "\xcf\xfa\xed\xfe\x0c\x00\x00\x01", want: "darwin/arm64"},
		{name: "Mach-O for Intel", content: "\xcf\xfa\xed\xfe\x07\x00\x00\x01", want: "darwin/amd64"},
		{name: "PE", content: string(windows), want: "windows/amd64"},
		{name: "universal Mach-O", content: "\xca\xfe\xba\xbe\x00\x00\x00\x02", want: "lipo -thin"},
		{name: "empty file", want: "empty"},
		{name: "truncated PE", content: "MZ", want: "unknown platform"},
		{name: "PE with an invalid offset", content: "MZ" + strings.Repeat("\xff", 62), want: "unknown platform"},
		{name: "truncated ELF", content: "\x7fELF", want: "unknown platform"},
		{name: "ELF with an unknown ABI", content: elfHead(2, 1, 77, 62), want: "unknown platform"},
		{name: "ELF for an unknown machine", content: elfHead(2, 1, 0, 7777), want: "unknown platform"},
		{name: "text", content: "hello", want: "not a Linux, macOS or Windows executable"},
	}

	for _, c := range tests {
		path := filepath.Join(t.TempDir(), "x")
		write(t, path, c.content, 0o755)

		platform, sum, err := Sum(path)

		switch {
		case err != nil && !strings.Contains(err.Error(), c.want):
			t.Errorf("%s: Sum = %v, want %q", c.name, err, c.want)
		case err == nil && (platform != c.want || !hexSum().MatchString(sum)):
			t.Errorf("%s: Sum = %q, %q, want %q and a SHA-256", c.name, platform, sum, c.want)
		}
	}
}

// write creates a file with the given mode, ignoring the umask. It first
// removes any existing file, which may be a hard link to the test binary.
func write(t testing.TB, path, content string, mode os.FileMode) {
	t.Helper()
	_ = os.Remove(path)
	if err := errors.Join(os.WriteFile(path, []byte(content), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
}
