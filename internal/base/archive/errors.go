package archive

import (
	"archive/zip"
	"errors"
	"io"
	"io/fs"

	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var (
	// ErrStop can be returned by a visitor to end a walk early, without an error.
	ErrStop = i18n.Errorf("walk stopped")
	// ErrTooLarge means that the content exceeds one of a walk's limits.
	ErrTooLarge = i18n.Errorf("it is too large to inspect")
)

// EncryptedError reports content that is encrypted.
type EncryptedError struct {
	// Program is what encrypted it, such as age.
	Program string
}

func (e *EncryptedError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *EncryptedError) Text() i18n.Text { return i18n.Textf("it is encrypted with %s", e.Program) }

// CorruptError reports compressed or archived data that is truncated, malformed or fails its checksum.
type CorruptError struct {
	Format string
	Err    error
}

func (e *CorruptError) Error() string { return e.Text().String() }
func (e *CorruptError) Unwrap() error { return e.Err }

// Text returns the translatable message.
func (e *CorruptError) Text() i18n.Text {
	return i18n.Textf("its %s data is truncated or damaged (%v)", e.Format, e.Err)
}

// isEnd reports whether err is the regular end of the data. A library wraps an EOF that came too early.
func isEnd(err error) bool { return errors.Is(err, io.EOF) && errors.Unwrap(err) == nil }

// formatError classifies an error from the reader of a format.
func formatError(format string, err error) error {
	_, ofOuterFormat := errors.AsType[*CorruptError](err)
	_, ofDisk := errors.AsType[*fs.PathError](err)
	if ofOuterFormat || ofDisk || errors.Is(err, ErrTooLarge) {
		return err
	}
	if errors.Is(err, zip.ErrAlgorithm) || errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return i18n.Errorf("it uses an unsupported option of %s (%w)", format, err)
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return &CorruptError{format, err}
}
