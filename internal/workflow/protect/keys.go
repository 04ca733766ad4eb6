package protect

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

// The names of the key files.
const (
	recoveryKey = "recovery.key"     // decrypts backups, and is never sent to a host
	agentKey    = agentsetup.KeyName // decrypts backups for test restores, and is only on the hosts
	peerKey     = "peer.key"         // authenticates the agents, and is only on the hosts
	agentPublic = "agent.pub"        // tells a later run which recipient to retire if the hosts have lost agentKey
	signingKey  = "signing.key"
	webhookFile = "webhook"

	passphraseFile    = agentsetup.PassphraseName
	credentialsSuffix = ".credentials" // follows the name of a bucket
)

// sharedFiles returns the settings that name a file which both the operator and the agents need, by the
// name that the file has on the hosts.
func sharedFiles(cfg *cluster.Config) map[string]*string {
	all := map[string]*string{signingKey: &cfg.Vault.SigningKey, passphraseFile: &cfg.Vault.PassphraseFile, webhookFile: &cfg.Backup.WebhookFile}
	for _, t := range cfg.Vault.Targets {
		for _, f := range t.Storage().Files {
			all[t.Name+f.Suffix] = f.Path
		}
	}
	maps.DeleteFunc(all, func(_ string, path *string) bool { return *path == "" })
	return all
}

// gatherKeys finds or generates all keys, and enters the public ones in the configuration.
func (s *Setup) gatherKeys(r Request) error {
	if err := cmp.Or(s.gatherSigningKey(r.Trusted), s.gatherEncryptionKeys(r)); err != nil {
		return err
	}
	if s.Config.Managed != nil {
		s.gatherManagedFiles()
	} else if s.secrets[peerKey] = s.installedKey(peerKey); s.secrets[peerKey] == nil {
		s.secrets[peerKey] = []byte(rand.Text() + rand.Text() + "\n")
	}
	for _, t := range s.Config.Vault.Targets {
		if err := cmp.Or(s.gatherS3Key(t, r.AccessKey), backup.CheckTargetForAgents(t, s.Config.Hosts)); err != nil {
			return i18n.Errorf("target %s: %w", Location(t), err)
		}
	}
	for name, path := range sharedFiles(&s.Config) {
		if s.secrets[name] != nil {
			continue
		}
		var err error
		if s.secrets[name], err = s.readKey(name, path); err != nil {
			return i18n.WithHint(err, "restore the file, or correct its path in salvor.yaml")
		}
	}
	return nil
}

func (s *Setup) gatherSigningKey(trusted []string) error {
	v := s.Config.Vault
	v.Trusted = appendNew(v.Trusted, trusted...)
	key, err := s.readKey(signingKey, &v.SigningKey)
	if errors.Is(err, fs.ErrNotExist) {
		if len(v.Trusted) == 0 && v.SigningKey != "" && len(v.Recipients) > 0 { // nothing else could verify its backups
			return i18n.WithHint(err, "restore the signing key, or list its verification key in vault.trusted")
		}
		key, err = backup.GenerateSigningKey()
		v.SigningKey = s.addKey(signingKey, key)
	}
	if err != nil {
		return err
	}
	public, err := backup.VerificationKey(key)
	if err != nil {
		return i18n.Errorf("read signing key %s: %w", v.SigningKey, err)
	}
	v.Trusted = appendNew(v.Trusted, public)
	// A recovery ignores backups with an untrusted signature. Anyone who can write to a target can add a
	// key, so only the operator may trust one.
	if unknown := slices.DeleteFunc(s.foundSigners, func(key string) bool { return slices.Contains(v.Trusted, key) }); len(unknown) > 0 {
		return i18n.WithHint(i18n.Errorf("a target already belongs to another setup"),
			"use that setup's salvor.yaml, which `salvor vault get --salvor-yaml FILE` fetches, or an empty target; or, if its backups are yours, add --identity KEY --trust %s", strings.Join(unknown, ","))
	}
	return nil
}

func (s *Setup) gatherEncryptionKeys(r Request) (err error) {
	v := s.Config.Vault
	v.Recipients = appendNew(v.Recipients, r.Recipients...)
	if v.Plain || v.PassphraseFile != "" {
		return nil
	}
	key := s.installedKey(agentKey)
	if key == nil {
		if key, err = backup.GenerateIdentity(time.Now()); err != nil {
			return err
		}
	}
	recipient, err := backup.Recipient(key)
	if err != nil {
		return i18n.Errorf("%s: %w", s.agentPath(agentKey), err)
	}
	if former, err := os.ReadFile(s.keyPath(agentPublic)); err == nil && string(former) != recipient {
		v.Recipients = slices.DeleteFunc(v.Recipients, func(r string) bool { return r == string(former) })
	}
	s.addKey(agentPublic, []byte(recipient))
	// The agents' key is lost with the hosts, so it must never be the only one.
	hasOther := slices.ContainsFunc(v.Recipients, func(r string) bool { return r != recipient })
	if err := s.gatherRecoveryKey(r.Identity, hasOther); err != nil {
		return err
	}
	if s.Config.Backup.Unproven {
		v.Recipients = slices.DeleteFunc(v.Recipients, func(r string) bool { return r == recipient })
	} else {
		s.secrets[agentKey], v.Recipients = key, appendNew(v.Recipients, recipient)
	}
	return nil
}

// gatherRecoveryKey makes the operator's key a recipient. If there already is one, it does so only for
// a key that was asked for: the key is meant to be moved off this machine, and is then not missing.
func (s *Setup) gatherRecoveryKey(given string, hasRecipient bool) error {
	v := s.Config.Vault
	if filepath.Dir(v.Identity) == s.agentDir() {
		v.Identity = ""
	}
	if given == "" && hasRecipient {
		if _, err := os.Stat(s.keyPath(recoveryKey)); err == nil && v.Identity == "" {
			v.Identity = s.keyPath(recoveryKey)
		}
		return nil
	}
	v.Identity = cmp.Or(given, v.Identity, s.keyPath(recoveryKey))
	key, err := backup.ReadSecret(v.Identity)
	if errors.Is(err, fs.ErrNotExist) {
		key, err = backup.GenerateIdentity(time.Now(), v.Trusted...)
		s.unsaved[backup.Expand(v.Identity)] = key
	}
	if err != nil {
		return err
	}
	if _, err := crypt.ParseIdentities(key); err != nil {
		return i18n.Errorf("%s: %w", v.Identity, err)
	}
	recipient, err := backup.Recipient(key)
	if err == nil {
		v.Recipients = appendNew(v.Recipients, recipient)
	} else if !hasRecipient {
		return i18n.WithHint(i18n.Errorf("%s: %w", v.Identity, err), "to use an SSH key, also pass its public key with --recipient")
	}
	return nil
}

// HasNewRecoveryKey reports whether the recovery key was generated by this run.
func (s *Setup) HasNewRecoveryKey() bool {
	return s.unsaved[backup.Expand(s.Config.Vault.Identity)] != nil
}

func appendNew(list []string, items ...string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
