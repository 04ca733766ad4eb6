package bundle

import (
	"bytes"
	"errors"

	"github.com/salvor-project/salvor/internal/kube"
)

// Encryption returns the valid keys of all encryption configurations in the bundle. Check reports the
// invalid ones.
func (b Bundle) Encryption() kube.Encryption {
	keys, _ := b.readEncryption()
	return keys
}

// readEncryption is Encryption with a note for each invalid file or key.
func (b Bundle) readEncryption() (keys kube.Encryption, bad []Note) {
	for _, f := range b.find(func(f File) bool { return bytes.Contains(f.Data, []byte("EncryptionConfig")) }) {
		one, err := kube.ReadEncryption(f.Data)
		// Other files, such as scripts, may only mention the kind.
		if errors.Is(err, kube.ErrEncryptionSyntax) && bytes.HasPrefix(bytes.TrimSpace(f.Data), []byte("kind: EncryptionConfig")) {
			bad = append(bad, note(BadEncryption, "host", f.host, "path", f.Path, "why", "invalid YAML"))
		}
		for _, name := range one.Invalid {
			bad = append(bad, note(BadEncryption, "host", f.host, "path", f.Path, "why", "the secret of key "+name+" is not valid base64"))
		}
		keys = keys.Merge(one)
	}
	return keys, bad
}
