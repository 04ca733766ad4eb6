package crypt_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

func identity(t *testing.T) (*age.X25519Identity, crypt.Recipient) {
	t.Helper()
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	r, err := crypt.ParseRecipient(id.Recipient().String())
	if err != nil {
		t.Fatal(err)
	}
	return id, r
}

func encryptPart(t *testing.T, plain []byte, to ...crypt.Recipient) ([]byte, catalog.Part) {
	t.Helper()
	var b bytes.Buffer
	w, err := crypt.NewWriter(&b, to)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if w.Sealed().Size != int64(b.Len()) || w.Plain().Size != int64(len(plain)) {
		t.Fatalf("counted %d and %d", w.Sealed().Size, w.Plain().Size)
	}
	return b.Bytes(), catalog.Part{Name: "p", Encoding: w.Encoding(), Plain: w.Plain(), Sealed: w.Sealed(), Frames: w.Frames()}
}

func decryptPart(b []byte, p catalog.Part, ids ...age.Identity) ([]byte, error) {
	r, err := crypt.NewReader(bytes.NewReader(b), p, ids)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func TestRoundTrip(t *testing.T) {
	id, to := identity(t)
	for _, size := range []int{0, 1, 64 << 10, 3<<20 + 7} {
		plain := bytes.Repeat([]byte("etcd "), size/5+1)[:size]
		for _, recipients := range [][]crypt.Recipient{nil, {to}} {
			b, p := encryptPart(t, plain, recipients...)
			got, err := decryptPart(b, p, id)
			if err != nil || !bytes.Equal(got, plain) {
				t.Errorf("%d bytes to %d recipients: %d bytes, %v", size, len(recipients), len(got), err)
			}
		}
	}
}

func TestTrailerIsCheckedWithinTheDigest(t *testing.T) {
	body := bytes.Repeat([]byte("page"), 256)
	sum := sha256.Sum256(body)
	sound := slices.Concat(body, sum[:])
	flipped := func(at int) []byte {
		b := slices.Clone(sound)
		b[at] ^= 1
		return b
	}
	for name, input := range map[string][]byte{"sound": sound, "body": flipped(9), "trailer": flipped(len(sound) - 1), "cut": body, "short": body[:5], "empty": nil} {
		for _, size := range []int{1, 31, 32, 33, len(body), len(sound)} {
			w, err := crypt.NewWriter(io.Discard, nil)
			if err != nil {
				t.Fatal(err)
			}
			for piece := range slices.Chunk(input, size) {
				if _, err := w.Write(piece); err != nil {
					t.Fatal(err)
				}
			}
			want := catalog.Digest{Size: int64(len(input)), SHA256: fmt.Sprintf("%x", sha256.Sum256(input))}
			if err := w.Close(); err != nil || w.Plain() != want || w.HasTrailer() != (name == "sound") {
				t.Errorf("%s in writes of %d: got %v, trailer %t, %v; want %v", name, size, w.Plain(), w.HasTrailer(), err, want)
			}
		}
	}
}

func TestSSHKeys(t *testing.T) {
	_, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pub, err := ssh.NewPublicKey(priv.Public())
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(priv, "")
	if err != nil {
		t.Fatal(err)
	}
	to, err := crypt.ParseRecipient(string(ssh.MarshalAuthorizedKey(pub)))
	if err != nil {
		t.Fatal(err)
	}
	ids, err := crypt.ParseIdentities(pem.EncodeToMemory(block))
	if err != nil {
		t.Fatal(err)
	}
	b, p := encryptPart(t, []byte("secret"), to)
	if got, err := decryptPart(b, p, ids...); err != nil || string(got) != "secret" {
		t.Errorf("%q, %v", got, err)
	}
}

// Every truncation and every flipped byte must cause an error.
func TestDamage(t *testing.T) {
	id, to := identity(t)
	b, p := encryptPart(t, bytes.Repeat([]byte("etcd data "), 20_000), to)
	for at := 0; at < len(b); at += 1 + len(b)/300 {
		if _, err := decryptPart(b[:at], p, id); err == nil {
			t.Errorf("truncated to %d bytes: got no error", at)
		}
		c := bytes.Clone(b)
		c[at] ^= 0x20
		if _, err := decryptPart(c, p, id); err == nil {
			t.Errorf("byte %d flipped: got no error", at)
		}
	}
}

// Data that decrypts but belongs to another part is rejected.
func TestSwapped(t *testing.T) {
	id, to := identity(t)
	b, _ := encryptPart(t, []byte("the one"), to)
	_, p := encryptPart(t, []byte("another"), to)
	if _, err := decryptPart(b, p, id); !errors.Is(err, crypt.ErrDigest) {
		t.Errorf("got %v, want ErrDigest", err)
	}
	p.Plain.Size = 3
	if _, err := decryptPart(b, p, id); !errors.Is(err, crypt.ErrDigest) {
		t.Errorf("too long: got %v, want ErrDigest", err)
	}
}

func TestKeys(t *testing.T) {
	_, to := identity(t)
	stranger, _ := identity(t)
	b, p := encryptPart(t, []byte("x"), to)
	if _, err := decryptPart(b, p, stranger); !errors.Is(err, crypt.ErrKey) {
		t.Errorf("wrong key: got %v, want ErrKey", err)
	}
	if _, err := decryptPart(b, p); !errors.Is(err, crypt.ErrKey) {
		t.Errorf("no key: got %v, want ErrKey", err)
	}
	p.Encoding = []string{"zstd", "rot13"}
	if _, err := decryptPart(b, p, stranger); err == nil {
		t.Error("an unknown encoding was accepted")
	}
	for _, s := range []string{"", "age1", "ssh-ed25519", "AGE-SECRET-KEY-1"} {
		if _, err := crypt.ParseRecipient(s); err == nil {
			t.Errorf("ParseRecipient accepted %q", s)
		}
		if _, err := crypt.ParseIdentities([]byte(s)); err == nil {
			t.Errorf("ParseIdentities accepted %q", s)
		}
	}
}
