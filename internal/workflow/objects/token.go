package objects

import (
	"errors"
	"io"
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// KeysFromToken decrypts bootstrap data with a token file, and returns the encryption keys in it. The
// file may have several tokens, one per line.
func KeysFromToken(entries bootstrap.Entries, file string) (kube.Encryption, error) {
	text, err := readTokenFile(file)
	if err != nil {
		return kube.Encryption{}, err
	}
	keys, err := entries.Encryption(strings.Split(string(text), "\n")...)
	if errors.Is(err, bootstrap.ErrWrongToken) {
		err = i18n.WithHint(i18n.Errorf("%s: %w (token hash %s)", file, err, strings.Join(entries.TokenIDs(), ", ")),
			"use the file server/token from the time of the snapshot; an agent token or a token from a later rotation does not work")
	}
	return keys, err
}

const maxTokenFile = 64 << 10

// readTokenFile leaves the file's name out of its errors, because that may be the token itself.
func readTokenFile(file string) ([]byte, error) {
	var text []byte
	f, err := os.Open(file)
	if err == nil {
		defer f.Close()
		text, err = io.ReadAll(io.LimitReader(f, maxTokenFile+1))
	}
	if err != nil {
		return nil, i18n.Errorf("read the token file: %w", errors.Unwrap(err))
	}
	if len(text) > maxTokenFile {
		return nil, i18n.Errorf("the token file is larger than 64 KiB: pass the file server/token")
	}
	return text, nil
}

// localTokens returns the tokens that a server on this machine has saved in its default location.
func localTokens() (tokens []string) {
	for _, file := range bootstrap.DefaultTokenFiles() {
		if text, err := os.ReadFile(file); err == nil {
			tokens = append(tokens, string(text))
		}
	}
	return tokens
}
