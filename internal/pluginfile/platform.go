package pluginfile

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"debug/macho"
	"debug/pe"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
)

// AnyPlatform is the platform name that a lock file uses for a script, which
// runs wherever its interpreter does.
const AnyPlatform = "any"

// Platform returns the current platform as a lock file names it, such as
// "linux/amd64".
func Platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

// platformOf detects an executable's platform from its header.
func platformOf(file io.ReaderAt) (string, error) {
	head := make([]byte, 64)
	size, err := file.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	head = head[:size]

	var goos, arch string
	switch {
	case size == 0:
		return "", errors.New("the file is empty")
	case bytes.HasPrefix(head, []byte("#!")):
		return AnyPlatform, nil
	case bytes.HasPrefix(head, []byte(elf.ELFMAG)):
		goos, arch = elfPlatform(head)
	case bytes.HasPrefix(head, []byte("MZ")):
		goos, arch = pePlatform(file, head)
	case size >= 8 && binary.LittleEndian.Uint32(head) == macho.Magic64:
		// In a Mach-O header, the CPU type follows the magic number.
		goos, arch = "darwin", machoArch[macho.Cpu(binary.LittleEndian.Uint32(head[4:]))]
	case size >= 8 && binary.BigEndian.Uint32(head) == macho.MagicFat:
		return "", errors.New("it is a universal binary for several platforms; extract one with lipo -thin")
	default:
		return "", errors.New("it is not a Linux, macOS or Windows executable, or a script with a #! line")
	}

	if goos == "" || arch == "" {
		return "", errors.New("it is an executable for an unknown platform")
	}
	return goos + "/" + arch, nil
}

var elfSystems = map[elf.OSABI]string{
	elf.ELFOSABI_NONE: "linux", elf.ELFOSABI_LINUX: "linux", elf.ELFOSABI_FREEBSD: "freebsd",
	elf.ELFOSABI_NETBSD: "netbsd", elf.ELFOSABI_OPENBSD: "openbsd", elf.ELFOSABI_SOLARIS: "solaris",
}

// elfArch maps an ELF machine type to a GOARCH. The two flags in the inner key
// mean 64-bit and little-endian.
var elfArch = map[elf.Machine]map[[2]bool]string{
	elf.EM_386:       {{false, true}: "386"},
	elf.EM_X86_64:    {{true, true}: "amd64"},
	elf.EM_ARM:       {{false, true}: "arm"},
	elf.EM_AARCH64:   {{true, true}: "arm64"},
	elf.EM_RISCV:     {{true, true}: "riscv64"},
	elf.EM_PPC64:     {{true, true}: "ppc64le", {true, false}: "ppc64"},
	elf.EM_S390:      {{true, false}: "s390x"},
	elf.EM_LOONGARCH: {{true, true}: "loong64"},
	elf.EM_MIPS: {
		{false, true}: "mipsle", {false, false}: "mips", {true, true}: "mips64le", {true, false}: "mips64",
	},
}

// elfPlatform reads the platform from an ELF header. Unknown parts are "".
func elfPlatform(head []byte) (goos, arch string) {
	if len(head) < 20 {
		return "", ""
	}

	var order binary.ByteOrder = binary.BigEndian
	little := elf.Data(head[elf.EI_DATA]) == elf.ELFDATA2LSB
	if little {
		order = binary.LittleEndian
	}
	is64Bit := elf.Class(head[elf.EI_CLASS]) == elf.ELFCLASS64

	machine := elf.Machine(order.Uint16(head[18:])) // the e_machine field
	return elfSystems[elf.OSABI(head[elf.EI_OSABI])], elfArch[machine][[2]bool{is64Bit, little}]
}

var machoArch = map[macho.Cpu]string{macho.CpuAmd64: "amd64", macho.CpuArm64: "arm64"}

var peArch = map[uint16]string{
	pe.IMAGE_FILE_MACHINE_I386: "386", pe.IMAGE_FILE_MACHINE_AMD64: "amd64",
	pe.IMAGE_FILE_MACHINE_ARM64: "arm64", pe.IMAGE_FILE_MACHINE_ARMNT: "arm",
}

// pePlatform reads the machine type from a Windows executable's PE header.
func pePlatform(file io.ReaderAt, head []byte) (goos, arch string) {
	if len(head) < 64 {
		return "", ""
	}

	// The DOS header ends with the offset of the PE signature, which the
	// machine type follows.
	offset := int64(binary.LittleEndian.Uint32(head[60:]))
	var coff [6]byte
	if _, err := file.ReadAt(coff[:], offset); err != nil || string(coff[:4]) != "PE\x00\x00" {
		return "", ""
	}
	return "windows", peArch[binary.LittleEndian.Uint16(coff[4:])]
}

// FileKind describes an executable for error messages.
func FileKind(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return "not readable"
	}
	defer f.Close() //nolint:errcheck // the file is only read

	switch platform, err := platformOf(f); {
	case err != nil:
		return fmt.Sprintf("not runnable (%s)", err)
	case platform == AnyPlatform:
		return "a script"
	default:
		return "an executable for " + platform
	}
}

// Loader returns the path of the dynamic loader that an ELF executable needs. It
// returns "" for any other file.
func Loader(path string) string {
	file, err := elf.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close() //nolint:errcheck // the file is only read

	for _, segment := range file.Progs {
		if segment.Type == elf.PT_INTERP {
			name, _ := io.ReadAll(segment.Open()) // a part of the name still helps
			return string(bytes.TrimRight(name, "\x00"))
		}
	}
	return ""
}

// Sum returns the platform that an executable runs on, and its SHA-256 in
// hexadecimal. For a script, the platform is [AnyPlatform].
func Sum(path string) (platform, sum string, err error) {
	file, err := OpenExecutable(path)
	if err != nil {
		return "", "", err
	}
	defer file.Close() //nolint:errcheck // the file is only read

	platform, err = platformOf(file)
	if err != nil {
		return "", "", fmt.Errorf("%s: %w", path, err)
	}

	hash := sha256.New()
	if _, err := io.Copy(hash, io.NewSectionReader(file, 0, MaxExecutable)); err != nil {
		return "", "", err
	}
	return platform, hex.EncodeToString(hash.Sum(nil)), nil
}
