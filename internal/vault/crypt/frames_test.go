package crypt_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"testing"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/vault/crypt"
)

func TestFramesAreReadSinglyAndAsOneStream(t *testing.T) {
	id, recipient := identity(t)
	for size, to := range map[int][]crypt.Recipient{2 * crypt.FrameSize: nil, 2*crypt.FrameSize + 1: {recipient}} {
		plain := make([]byte, size)
		for at := 0; at < size; at += 1 << 20 {
			_, _ = rand.Read(plain[max(0, at-50_000):min(size, at+50_000)])
		}
		sealed, part := encryptPart(t, plain, to...)
		if got, err := decryptPart(sealed, part, id); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("%d bytes as a stream: %v", size, err)
		}
		r, err := crypt.NewReaderAt(bytes.NewReader(sealed), part, []age.Identity{id})
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 1000)
		for _, at := range []int{crypt.FrameSize - 500, 0, size - len(got)} {
			if _, err := r.ReadAt(got, int64(at)); err != nil || !bytes.Equal(got, plain[at:at+len(got)]) {
				t.Errorf("%d bytes: the read at %d differs (%v)", size, at, err)
			}
		}
		if n, err := r.ReadAt(got, int64(size-1)); n != 1 || !errors.Is(err, io.EOF) || r.Loads != len(part.Frames)+1 {
			t.Errorf("%d bytes: got %d at the end (%v), and %d loads", size, n, err, r.Loads)
		}
		part.Frames = nil
		if _, err := crypt.NewReaderAt(bytes.NewReader(sealed), part, []age.Identity{id}); !errors.Is(err, crypt.ErrDigest) {
			t.Errorf("%d bytes without frames: got %v", size, err)
		}
	}
}
