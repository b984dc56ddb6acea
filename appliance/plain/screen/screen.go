// Package screen escapes control characters in the output for users. So text from other registries, archives and flags
// cannot send commands to the terminal.
package screen

import (
	"encoding/json"
	"io"

	"skerry.dev/skerry/appliance/plain"
)

// New returns a writer that escapes its output to w. JSON is escaped in a way that keeps its value.
func New(w io.Writer) io.Writer { return escapingWriter{w} }

type escapingWriter struct{ to io.Writer }

// Write implements [io.Writer]. The caller must write whole characters, and JSON in one piece.
func (w escapingWriter) Write(p []byte) (int, error) {
	text := plain.Visible(string(p))
	if text != string(p) && json.Valid(p) {
		text = string(plain.JSON(p))
	}
	if _, err := io.WriteString(w.to, text); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Raw returns the writer that was given to [New], for output that must not be escaped. It returns other writers
// unchanged.
func Raw(w io.Writer) io.Writer {
	if s, is := w.(escapingWriter); is {
		return s.to
	}
	return w
}
