package plain

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// FileBytesMax is the size of the largest file that people write.
const FileBytesMax = 16 << 20

// ReadFile reads a file that people write, and returns its text as [CheckedText] does. It returns [ErrLimit] if the
// file is over [FileBytesMax].
func ReadFile(name string) ([]byte, error) {
	b, err := ReadBytes(name, FileBytesMax)
	if err != nil {
		return nil, err
	}
	return CheckedText(name, b)
}

// ReadBytes returns the content of a file unchanged. It returns [ErrLimit] if the file is over bytesMax, also if it is
// a pipe or a device without an end.
func ReadBytes(name string, bytesMax int) ([]byte, error) {
	f, err := os.Open(name)
	if typo := StrayInPath(name); typo != nil && errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; in the path, %w", err, typo)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() > int64(bytesMax) {
		return nil, tooLarge(name, bytesMax)
	}
	return ReadAll(f, name, bytesMax)
}

// ReadAll reads r to its end. If r has more than bytesMax, ReadAll stops and returns [ErrLimit], with name as the
// subject of the message.
func ReadAll(r io.Reader, name string, bytesMax int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(bytesMax)+1))
	if err != nil {
		return nil, err
	}
	if len(b) > bytesMax {
		return nil, tooLarge(name, bytesMax)
	}
	return b, nil
}

func tooLarge(name string, bytesMax int) error {
	return Limitf("%s is over the limit of %s", name, Bytes(bytesMax))
}

// Text returns b as UTF-8 without a byte order mark. Editors and shells on Windows write such marks, and UTF-16 after
// them. If carriage returns alone end the lines, Text replaces them. It also removes marks at the beginning of a line,
// where cat leaves them. Everything else stays as it is.
func Text(b []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), b) // invalid UTF-16 becomes U+FFFD, not an error
	if bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	if mark := []byte("\ufeff"); bytes.Contains(text, mark) {
		text = bytes.ReplaceAll(bytes.TrimPrefix(text, mark), []byte("\n\ufeff"), []byte("\n"))
	}
	return text
}

// CheckedText returns the result of [Text], and an error that begins with name if b is UTF-16 without a mark.
func CheckedText(name string, b []byte) ([]byte, error) {
	text := Text(b)
	if lacksMark(text) {
		return text, fmt.Errorf("%s: %s", name, noMark)
	}
	return text, nil
}

const noMark = "the text has zero bytes, like UTF-16 without a byte order mark; save it as UTF-8"

// lacksMark reports whether text begins like UTF-16. A single zero does not count, because keys can be binary.
func lacksMark(text []byte) bool { return bytes.Count(text[:min(len(text), 4)], []byte{0}) >= 2 }

// Secret returns the token or key that a file has as its only content. It removes the spaces and invisible characters
// around the secret.
func Secret(file []byte) string { return Trim(string(Text(file))) }

// Password is [Secret] for a file of which only the first line with content counts.
func Password(file []byte) string {
	line, _, _ := strings.Cut(Secret(file), "\n")
	return Trim(line)
}

// ReadLine returns the first line of r with its line end, but at most bytesMax bytes. It reads the encodings of
// [CheckedText], and does not wait for the end of r.
func ReadLine(r io.Reader, bytesMax int64) (string, error) {
	text := transform.NewReader(r, unicode.BOMOverride(transform.Nop))
	line, err := bufio.NewReader(io.LimitReader(text, bytesMax)).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	if lacksMark([]byte(line)) {
		return "", errors.New(noMark)
	}
	return line, nil
}

// PEM returns the text of a file without the spaces and invisible characters around each line. Package pem does not
// find a block that is indented.
func PEM(file []byte) []byte {
	var b bytes.Buffer
	for line := range bytes.Lines(Text(file)) {
		b.WriteString(Trim(string(line)) + "\n")
	}
	return b.Bytes()
}
