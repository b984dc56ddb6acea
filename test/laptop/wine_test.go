//go:build laptop

package laptop

import (
	"bytes"
	"debug/pe"
	"encoding/binary"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

var exe = flag.String("exe", "", "the `FILE` with the program for Windows")

// The programs of Debian's package wine64.
const (
	wine       = "/usr/lib/wine/wine64"
	wineServer = "/usr/lib/wine/wineserver64"
)

// newWindows starts an emulated Windows. Its working directory is C:\My Files, and its removable disk is E:.
func newWindows(t *testing.T) *computer {
	t.Helper()
	program, err := os.ReadFile(*exe)
	if err != nil {
		t.Fatalf("-exe must name the program for Windows; run make laptop: %v", err)
	}

	prefix := t.TempDir()
	c := &computer{
		program: []string{wine, `C:\skerry.exe`},
		env: []string{
			"HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir(), "LANG=C.UTF-8", "WINEPREFIX=" + prefix, "WINEDEBUG=-all",
			"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=", // no downloads, and no menus
		},
		work: filepath.Join(prefix, "drive_c", "My Files"), disk: newDisk(t), drive: "E:", separator: `\`,
	}
	runWine := func(name string, args ...string) {
		cmd := exec.Command(name, args...)
		cmd.Env = c.env
		if err := cmd.Run(); err != nil {
			t.Fatalf("%q: %v", cmd.Args, err)
		}
	}
	runWine(wineServer, "--persistent")
	t.Cleanup(func() { runWine(wineServer, "--kill") }) // ends only the processes of this prefix
	runWine(wine, "wineboot", "--init")

	must(t, os.Mkdir(c.work, 0o700))
	must(t, os.WriteFile(filepath.Join(prefix, "drive_c", "skerry.exe"), program, 0o700))
	must(t, os.Symlink(c.disk, filepath.Join(prefix, "dosdevices", "e:")))
	must(t, os.Remove(filepath.Join(prefix, "dosdevices", "z:"))) // it would show /proc and /etc

	library := filepath.Join(prefix, "drive_c", "windows", "system32", "bcryptprimitives.dll")
	if _, err := os.Stat(library); err != nil {
		must(t, os.WriteFile(library, randomLibrary(t), 0o600))
	}
	return c
}

// The layout of [randomLibrary]. The file has one block of headers, and one block with its only section.
const (
	blockSize = 512
	pageSize  = 4096 // also the address of the section
)

// An exportSection is the export directory of a library with one function, followed by its tables and its names.
type exportSection struct {
	_                                [3]uint32 // flags, time and version
	LibraryAt, FirstOrdinal          uint32
	Functions, Names                 uint32
	FunctionsAt, NamesAt, OrdinalsAt uint32
	ForwardAt, NameAt, Ordinal       uint32 // the three tables
	Library, Name, Forward           [32]byte
}

// randomLibrary returns a bcryptprimitives.dll, which wine 8 lacks. No Go program starts without its function
// ProcessPrng. The library has no code, and forwards that function to RtlGenRandom.
func randomLibrary(t *testing.T) []byte {
	t.Helper()
	const tablesAt, namesAt = pageSize + 40, pageSize + 52
	exports := exportSection{
		LibraryAt: namesAt, FirstOrdinal: 1, Functions: 1, Names: 1,
		FunctionsAt: tablesAt, NamesAt: tablesAt + 4, OrdinalsAt: tablesAt + 8,
		NameAt: namesAt + 32, ForwardAt: namesAt + 64,
	}
	copy(exports.Library[:], "bcryptprimitives.dll")
	copy(exports.Name[:], "ProcessPrng")
	copy(exports.Forward[:], "advapi32.SystemFunction036")
	size := uint32(binary.Size(exports))

	dos := [64]byte{0: 'M', 1: 'Z', 60: 64} // the last number is the offset of the next header
	optional := pe.OptionalHeader64{
		Magic: 0x20b, ImageBase: 0x180000000, SectionAlignment: pageSize, FileAlignment: blockSize,
		MajorOperatingSystemVersion: 6, MajorSubsystemVersion: 6, Subsystem: pe.IMAGE_SUBSYSTEM_WINDOWS_CUI,
		SizeOfImage: 2 * pageSize, SizeOfHeaders: blockSize, NumberOfRvaAndSizes: 16,
		DllCharacteristics: pe.IMAGE_DLLCHARACTERISTICS_DYNAMIC_BASE | pe.IMAGE_DLLCHARACTERISTICS_NX_COMPAT,
	}
	optional.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_EXPORT] = pe.DataDirectory{VirtualAddress: pageSize, Size: size}
	file := pe.FileHeader{
		Machine: pe.IMAGE_FILE_MACHINE_AMD64, NumberOfSections: 1, SizeOfOptionalHeader: uint16(binary.Size(optional)),
		Characteristics: pe.IMAGE_FILE_DLL | pe.IMAGE_FILE_EXECUTABLE_IMAGE | pe.IMAGE_FILE_LARGE_ADDRESS_AWARE,
	}
	section := pe.SectionHeader32{
		VirtualSize: size, VirtualAddress: pageSize, SizeOfRawData: blockSize, PointerToRawData: blockSize,
		Characteristics: pe.IMAGE_SCN_CNT_INITIALIZED_DATA | pe.IMAGE_SCN_MEM_READ,
	}

	var library bytes.Buffer
	for _, block := range [][]any{{dos, []byte("PE\x00\x00"), file, optional, section}, {exports}} {
		for _, part := range block {
			must(t, binary.Write(&library, binary.LittleEndian, part))
		}
		library.Write(make([]byte, blockSize-library.Len()%blockSize))
	}
	return library.Bytes()
}
