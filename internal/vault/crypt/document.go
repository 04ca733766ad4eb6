package crypt

import (
	"bytes"
	"errors"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Document encrypts text for recipients in age's ASCII armor, which "age -d" decrypts.
func Document(text []byte, recipients []Recipient) ([]byte, error) {
	var to []age.Recipient
	for _, r := range recipients {
		to = append(to, r.Recipient)
	}
	var b bytes.Buffer
	a := armor.NewWriter(&b)
	w, err := age.Encrypt(a, to...)
	if err == nil {
		_, err = w.Write(text)
		err = errors.Join(err, w.Close(), a.Close())
	}
	if err != nil {
		return nil, i18n.Errorf("encrypt: %w", err)
	}
	return b.Bytes(), nil
}
