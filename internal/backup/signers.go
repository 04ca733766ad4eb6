package backup

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// signerComment starts a line of a private key file that names a verification key. age ignores comments.
const signerComment = "# trusted: "

// TrustedKeys returns the verification keys that a configuration trusts: vault.trusted, or else that of
// the local signing key.
func TrustedKeys(c cluster.Vault) []string {
	if len(c.Trusted) > 0 {
		return slices.Clone(c.Trusted)
	}
	if own, err := readSigningKey(c.SigningKey); err == nil {
		return []string{catalog.FormatPublic(own.Public().(ed25519.PublicKey))}
	}
	return nil
}

// signersIn returns the verification keys that the content of a private key file names.
func signersIn(key []byte) (signers []string) {
	for line := range strings.Lines(string(key)) {
		if signer, ok := strings.CutPrefix(strings.TrimSpace(line), signerComment); ok {
			signers = append(signers, signer)
		}
	}
	return signers
}

func signerLines(signers []string) string {
	var lines strings.Builder
	for _, signer := range signers {
		lines.WriteString(signerComment + signer + "\n")
	}
	return lines.String()
}

// signersOfIdentity returns the verification keys that the configured private key names. A file that
// cannot be read names none, and decrypts nothing either.
func signersOfIdentity(c cluster.Vault) ([]ed25519.PublicKey, error) {
	key, _ := ReadSecret(c.Identity)
	keys, err := parseSigners(signersIn(key))
	if err != nil {
		return nil, i18n.Errorf("%s: correct the line that starts with %q: %w", c.Identity, signerComment, err)
	}
	return keys, nil
}

func parseSigners(texts []string) (keys []ed25519.PublicKey, err error) {
	for _, text := range texts {
		key, err := catalog.ParsePublic(text)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// RecordSigners appends to an age identity file the verification keys that it does not name yet, and
// returns them. The file alone then tells the cluster's backups from forged ones. An SSH key is not
// changed, because it has other uses.
func RecordSigners(file string, signers []string) (added []string, err error) {
	key, err := ReadSecret(file)
	if err != nil {
		return nil, err
	}
	for _, signer := range signers {
		if !slices.Contains(signersIn(key), signer) && !slices.Contains(added, signer) {
			added = append(added, signer)
		}
	}
	if len(added) == 0 {
		return nil, nil
	}
	lines := signerLines(added)
	if !bytes.HasSuffix(key, []byte("\n")) {
		lines = "\n" + lines
	}
	if bytes.Contains(key, []byte("-----BEGIN")) {
		err = i18n.Errorf("it is an SSH key")
	} else {
		err = appendToFile(Expand(file), lines)
	}
	if err != nil {
		return nil, i18n.Errorf("cannot record in %s who signs the backups (%w): keep this flag with the key, for a recovery without salvor.yaml: --trust %s",
			file, err, strings.Join(signers, ","))
	}
	return added, nil
}

// appendToFile leaves the existing content alone, so that no failure can damage a key.
func appendToFile(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

// UntrustedSigner returns the key that signed the backup, if only the vault itself vouches for that key.
func (c Candidate) UntrustedSigner() string {
	if c.Trust == catalog.TrustConfigured {
		return ""
	}
	return c.entry.Signer
}

// UntrustedSigner returns the key that signed the backups, if only the vault itself vouches for that key.
func (v *Vault) UntrustedSigner(ctx context.Context) (string, error) {
	if v.hasTrustedKey {
		return "", nil
	}
	cat, err := v.List(ctx)
	if err != nil || len(cat.Entries) == 0 {
		return "", err
	}
	return cat.Entries[0].Signer, nil // the listing fails if there are several
}
