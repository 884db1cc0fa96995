package iostreams

import "io"

// limit is a Writer's buffer size.
const limit = 64 << 10

// A Writer buffers output. It never splits the data of one Write call, so an
// interrupt cannot leave a result half printed. After an error, all calls
// return that error and write nothing.
type Writer struct {
	out io.Writer
	buf []byte
	err error
}

// NewWriter returns a Writer that writes to out.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// A WriteError says that the output could not be written, in whole or in part.
type WriteError struct{ Err error }

func (e *WriteError) Error() string { return "writing output: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *WriteError) Unwrap() error { return e.Err }

// Write buffers or writes all of p. Its errors are of type [*WriteError].
func (w *Writer) Write(p []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	if len(w.buf)+len(p) > limit {
		if err := w.Flush(); err != nil {
			return 0, err
		}
	}
	if len(p) >= limit {
		if err := w.write(p); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	w.buf = append(w.buf, p...)
	return len(p), nil
}

// Flush writes the buffered output.
func (w *Writer) Flush() error {
	if w.err != nil || len(w.buf) == 0 {
		return w.err
	}
	err := w.write(w.buf)
	w.buf = w.buf[:0]
	return err
}

func (w *Writer) write(p []byte) error {
	if _, err := w.out.Write(p); err != nil {
		w.err = &WriteError{Err: err}
	}
	return w.err
}

// Send writes p and flushes, so that the reader gets it at once.
func (w *Writer) Send(p []byte) error {
	if _, err := w.Write(p); err != nil {
		return err
	}
	return w.Flush()
}
