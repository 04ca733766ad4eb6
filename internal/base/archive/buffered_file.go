package archive

import (
	"bufio"
	"errors"
	"io"
)

// bufferedFile saves the three system calls that each small entry of a tar file would cost.
type bufferedFile struct {
	*bufio.Reader
	file io.ReadSeeker
}

func newBufferedFile(file io.ReadSeeker) bufferedFile {
	return bufferedFile{bufio.NewReaderSize(file, HeadSize), file}
}

// Seek only skips forward, which is all that package tar does.
func (b bufferedFile) Seek(offset int64, whence int) (int64, error) {
	if whence != io.SeekCurrent || offset < 0 {
		return 0, errors.ErrUnsupported
	}
	inBuffer, _ := b.Discard(int(min(offset, int64(b.Buffered())))) // it reads nothing
	at, err := b.file.Seek(offset-int64(inBuffer), io.SeekCurrent)
	return at - int64(b.Buffered()), err
}
