package pki

import "github.com/salvor-project/salvor/internal/base/durable"

// Write writes the certificate and the key to two files, each atomically. The key is written first,
// so a reader that sees the new certificate also finds its key.
func (p Pair) Write(certPath, keyPath string) error {
	if err := WriteFile(keyPath, p.Key); err != nil {
		return err
	}
	return WriteFile(certPath, p.Cert)
}

// WriteFile atomically and durably replaces a PEM file, with mode 0600. The directory must exist.
func WriteFile(path string, data []byte) error {
	return durable.WriteFile(path, data, 0o600)
}
