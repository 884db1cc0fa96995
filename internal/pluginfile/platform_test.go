package pluginfile

import (
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"
)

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
