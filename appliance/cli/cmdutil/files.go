package cmdutil

import (
	"io/fs"
	"os"
	"os/user"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

// ReadFile reads a text file that a user wrote. The name - means standard input.
func ReadFile(c *cli.Context, name string) ([]byte, error) {
	if name == "-" {
		text, err := plain.ReadAll(c.App.Reader, "standard input", plain.FileBytesMax)
		if err != nil {
			return nil, err
		}
		return plain.CheckedText("standard input", text)
	}
	return plain.ReadFile(name)
}

// ReplaceFile replaces a file durably, and creates its directory if necessary. The umask does not apply to mode.
func ReplaceFile(path string, content []byte, mode fs.FileMode) error {
	if err := durable.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.WriteShared(path, content, func(f *os.File) error { return f.Chmod(mode) })
}

// Absolute returns a path that works in every folder. It keeps -, the name of standard input and output.
func Absolute(name string) string {
	if path, err := filepath.Abs(name); err == nil && name != "-" {
		return path
	}
	return name
}

// homeDir returns the home directory of the user, also if HOME is not set, as in services of systemd. It returns ""
// if there is none.
func homeDir() string {
	if home, err := os.UserHomeDir(); err == nil {
		return home
	}
	if u, err := user.Current(); err == nil {
		return u.HomeDir
	}
	return ""
}
