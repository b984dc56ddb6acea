//go:build laptop

package laptop

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"skerry.dev/skerry/test/skerry"
)

// needsLinux must run before the first login.
func needsLinux(t *testing.T, windows *computer) {
	t.Helper()
	for _, command := range []string{"serve", "restore backup", "node-config", "ls --data data"} {
		windows.start(t, strings.Fields(command)...).expect(t, 1, "needs Linux")
	}
	windows.start(t, "ls").expect(t, 1, "skerry login")

	if help := windows.run(t, "--help"); strings.Contains(help, "node-config") || !strings.Contains(help, "bundle") {
		t.Errorf("the help must offer only what works:\n%s", help)
	}
}

// redirected returns what the operator > of Windows PowerShell writes for a text: UTF-16, with other line ends.
func redirected(text string) string {
	var file []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		file = binary.LittleEndian.AppendUint16(file, unit)
	}
	return string(file)
}

// collidingNames downloads files that only Linux can keep apart.
func collidingNames(t *testing.T, linux, windows *computer) {
	t.Helper()
	registry := skerry.Start(t, skerry.Options{})
	ca, err := os.ReadFile(registry.CA)
	must(t, err)
	for _, c := range []*computer{linux, windows} {
		c.write(t, "ca.crt", string(ca))
		c.write(t, "password.txt", registry.Password)
		c.run(t, "login", registry.Addr, "--username", registry.User, "--password-file", "password.txt", "--ca", "ca.crt")
	}

	for _, name := range []string{"README", "readme", "what?", "sub/größe.txt"} {
		linux.write(t, "files/"+name, "content of "+name)
	}
	linux.run(t, "upload", "team/files:1", "files")
	want := checksums(t, filepath.Join(linux.work, "files"))

	linux.run(t, "download", "team/files:1", linux.onDisk("files"))
	if got := checksums(t, filepath.Join(linux.disk, "files")); !maps.Equal(got, want) {
		t.Errorf("Linux has downloaded %v, want %v", got, want)
	}

	windows.start(t, "download", "team/files:1", windows.onDisk("files")).expect(t, 3, "readme", "what?")
	delete(want, "readme")
	delete(want, "what?")
	if got := checksums(t, filepath.Join(windows.disk, "files")); !maps.Equal(got, want) {
		t.Errorf("Windows has downloaded %v, want %v", got, want)
	}
}
