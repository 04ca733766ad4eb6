package crypt

import (
	"bytes"
	"errors"

	"filippo.io/age/armor"
)

// Document encrypts text for recipients in age's ASCII armor, which "age -d" decrypts.
func Document(text []byte, recipients []Recipient) ([]byte, error) {
	sealed, err := encrypt(text, ageRecipients(recipients))
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	a := armor.NewWriter(&b)
	_, err = a.Write(sealed)
	err = errors.Join(err, a.Close())
	return b.Bytes(), err
}
