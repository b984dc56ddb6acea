package writeback

import "os"

// A Writer fills an empty file through a window of its own. It is for a single large file outside the blob store.
type Writer struct {
	file      *os.File
	size      int64
	writeback *File
}

// NewWriter returns a Writer for f. The caller must call [Writer.Finish] before it syncs f.
func NewWriter(f *os.File) *Writer {
	neverStalled := func() error { return nil }
	return &Writer{file: f, writeback: NewWindow(neverStalled).NewFile(Flush, 0)}
}

// Write implements [io.Writer].
func (w *Writer) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	w.size += int64(n)
	if err != nil {
		return n, err
	}
	return n, w.writeback.Grown(w.file, w.size)
}

// Finish is [File.Finish] for all written bytes.
func (w *Writer) Finish() error { return w.writeback.Finish(w.file, w.size) }
