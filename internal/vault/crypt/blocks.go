package crypt

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxBlock limits the decompressed size of a block.
const maxBlock = 256 << 20

// Encrypter compresses and encrypts many small, independent blocks. It is safe for concurrent use.
type Encrypter struct {
	// Key is the encrypted key of the blocks. It is set only for a passphrase: each use of one takes
	// a second, so the passphrase encrypts a single generated key instead of every block.
	Key []byte
	// Recipients are the fingerprints of the recipients.
	Recipients []string

	recipients []age.Recipient
	zstd       *zstd.Encoder
}

// NewEncrypter returns an Encrypter for recipients. Without recipients, blocks are only compressed.
func NewEncrypter(recipients []Recipient) (*Encrypter, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20))
	if err != nil {
		return nil, i18n.Errorf("encrypt: %w", err)
	}
	s := &Encrypter{zstd: z, Recipients: Fingerprints(recipients), recipients: ageRecipients(recipients)}
	if len(s.recipients) != 1 {
		return s, nil
	}
	if _, isPassphrase := s.recipients[0].(*age.ScryptRecipient); !isPassphrase {
		return s, nil
	}
	generated, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, i18n.Errorf("encrypt: %w", err)
	}
	s.Key, err = encrypt([]byte(generated.String()), s.recipients)
	s.recipients = []age.Recipient{generated.Recipient()}
	return s, err
}

// Encrypts reports whether blocks are encrypted.
func (e *Encrypter) Encrypts() bool { return len(e.recipients) > 0 }

// Encrypt compresses and encrypts a block.
func (e *Encrypter) Encrypt(plain []byte) ([]byte, error) {
	packed := e.zstd.EncodeAll(plain, nil)
	if !e.Encrypts() {
		return packed, nil
	}
	return encrypt(packed, e.recipients)
}

func encrypt(plain []byte, to []age.Recipient) ([]byte, error) {
	b := bytes.NewBuffer(make([]byte, 0, len(plain)+2048))
	w, err := age.Encrypt(b, to...)
	if err == nil {
		_, err = w.Write(plain)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return nil, i18n.Errorf("encrypt: %w", err)
	}
	return b.Bytes(), nil
}

// Decrypter decrypts the blocks that an Encrypter produced. It is safe for concurrent use.
type Decrypter struct {
	mu         sync.Mutex
	identities []age.Identity
	keys       map[string][]age.Identity // by Encrypter.Key
	zstd       *zstd.Decoder
}

// NewDecrypter returns a Decrypter that uses the given private keys.
func NewDecrypter(identities []age.Identity) (*Decrypter, error) {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxBlock))
	return &Decrypter{identities: identities, keys: map[string][]age.Identity{"": identities}, zstd: z}, err
}

// Decrypt returns a block's plaintext. encrypted and key are its Encrypter's Encrypts and Key.
func (d *Decrypter) Decrypt(block []byte, encrypted bool, key []byte) ([]byte, error) {
	if encrypted {
		identities, err := d.identitiesFor(key)
		if err != nil {
			return nil, err
		}
		if block, err = decrypt(block, identities); err != nil {
			return nil, err
		}
	}
	return d.zstd.DecodeAll(block, nil)
}

// identitiesFor decrypts the generated key that a passphrase protects (see Encrypter.Key). Many blocks share
// that key, so the result is cached.
func (d *Decrypter) identitiesFor(sealed []byte) ([]age.Identity, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if known, ok := d.keys[string(sealed)]; ok {
		return known, nil
	}
	text, err := decrypt(sealed, d.identities)
	if errors.Is(err, ErrKey) {
		d.keys[string(sealed)] = nil // cache the failure: each attempt with a passphrase takes a second
	}
	if err != nil {
		return nil, err
	}
	d.keys[string(sealed)], err = ParseIdentities(text)
	return d.keys[string(sealed)], err
}

func decrypt(sealed []byte, identities []age.Identity) ([]byte, error) {
	r, err := age.Decrypt(bytes.NewReader(sealed), identities...)
	if _, none := errors.AsType[*age.NoIdentityMatchError](err); none || len(identities) == 0 {
		return nil, ErrKey
	}
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
