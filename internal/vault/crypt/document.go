package crypt

import (
	"bytes"
	"errors"
	"fmt"

	"filippo.io/age"
	"filippo.io/age/armor"
)

// Document seals a text for recipients as a text, which "age -d" opens.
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
		return nil, fmt.Errorf("seal: %w", err)
	}
	return b.Bytes(), nil
}
