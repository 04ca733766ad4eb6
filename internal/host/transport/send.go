package transport

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

type sourceFile struct {
	name, path string
	size       int64 // at the time it was listed
}

// send implements "host send PATH". It sends a file, or every regular file directly in a directory,
// to the receiver at the other end of the streams.
func send(ctx context.Context, path string, stdin io.Reader, stdout io.Writer) error {
	w := &frameWriter{w: stdout}
	if err := sendAll(ctx, path, newFrameReader(stdin), w); err != nil {
		w.writeError(err)
		return i18n.Errorf("send %s: %w", path, err)
	}
	return nil
}

func sendAll(ctx context.Context, path string, r *frameReader, w *frameWriter) error {
	o, err := readOffer(r) // first: the relay does not read our errors until it has written the offer
	if err != nil {
		return err
	}
	files, dir, err := listSourceFiles(path)
	if err != nil {
		return err
	}
	offered := map[string]fileDigest{}
	for _, h := range o.Files {
		offered[h.Name] = h
	}
	s := start{Dir: dir, Files: len(files)}
	for _, f := range files {
		s.Bytes += f.size
	}
	if err := w.writeJSON(frameStart, s); err != nil {
		return err
	}
	data, err := newDataWriter(w, true)
	if err != nil {
		return err
	}
	data.allowFast = true
	for _, f := range files {
		if err := sendFile(ctx, f, offered[f.name], w, data); err != nil {
			return err
		}
	}
	return w.write(frameEnd, nil)
}

// readOffer reads what the receiver already has.
func readOffer(r *frameReader) (o offer, err error) {
	if err := r.expect(frameOffer, &o); err != nil {
		return o, i18n.Errorf("read the receiver's file list: %w", err)
	}
	return o, nil
}

// listSourceFiles lists the files to send. In a directory, it skips symbolic links, subdirectories
// and special files.
func listSourceFiles(path string) (files []sourceFile, dir bool, err error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, false, err
	}
	if st.Mode().IsRegular() {
		return []sourceFile{{path: path, size: st.Size()}}, false, nil
	}
	if !st.IsDir() {
		return nil, false, i18n.Errorf("not a regular file or directory")
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, true, err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		st, err := e.Info()
		if err != nil {
			return nil, true, err
		}
		files = append(files, sourceFile{name: e.Name(), path: filepath.Join(path, e.Name()), size: st.Size()})
	}
	return files, true, nil
}

// sendFile sends one file. If the receiver already has a prefix of the file, it resumes after that
// prefix. Otherwise it starts at byte 0.
func sendFile(ctx context.Context, src sourceFile, offered fileDigest, w *frameWriter, data io.Writer) error {
	f, err := os.Open(src.path)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	sum := sha256.New()
	h := header{Name: src.name, Size: st.Size(), Mode: uint32(st.Mode().Perm())}
	if offered.Size > 0 && offered.Size <= h.Size {
		if err := hashPrefix(ctx, sum, f, offered.Size, w.writeKeepalive); err != nil {
			return err
		}
		h.From = offered.Size
		if hexSum(sum) != offered.SHA256 { // the receiver's data is not a prefix of this file
			h.From = 0
			sum.Reset()
			if _, err := f.Seek(0, io.SeekStart); err != nil {
				return err
			}
		}
	}
	if err := w.writeJSON(frameHeader, h); err != nil {
		return err
	}
	cached, isCached := checksum.Load(src.path) // the receiver compares it with the data
	if !isCached {
		data = io.MultiWriter(sum, data)
	}
	if err := sendData(ctx, f, h.Size-h.From, data); err != nil {
		return i18n.Errorf("%s: %w", src.path, err)
	}
	return w.writeJSON(frameTrailer, fileDigest{Name: h.Name, Size: h.Size, SHA256: cmp.Or(cached.SHA256, hexSum(sum))})
}

// sendData sends exactly n bytes of f. Data appended in the meantime is not sent, and a file that
// shrinks is an error.
func sendData(ctx context.Context, f io.Reader, n int64, to io.Writer) error {
	buf := make([]byte, min(n, chunkSize))
	for n > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		part := buf[:min(n, int64(len(buf)))]
		if _, err := io.ReadFull(f, part); err != nil {
			if errors.Is(unexpectedEOF(err), io.ErrUnexpectedEOF) {
				return i18n.Errorf("file was truncated during the transfer")
			}
			return err
		}
		if _, err := to.Write(part); err != nil {
			return err
		}
		n -= int64(len(part))
	}
	return nil
}

// hashPrefix adds the next n bytes of r to sum, and calls alive every 32 MiB.
func hashPrefix(ctx context.Context, sum hash.Hash, r io.Reader, n int64, alive func() error) error {
	for n > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		part := min(n, 32<<20)
		if _, err := io.CopyN(sum, r, part); err != nil {
			return i18n.Errorf("hash the part already transferred: %w", unexpectedEOF(err))
		}
		if err := alive(); err != nil {
			return err
		}
		n -= part
	}
	return nil
}

func hexSum(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }
