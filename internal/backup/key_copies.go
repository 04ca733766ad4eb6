package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

// KeyState is what is known about the keys that decrypt a backup.
type KeyState int

// The states of a backup's keys.
const (
	// KeyUnconfirmed means that no key is known outside the control plane nodes.
	KeyUnconfirmed KeyState = iota
	// KeyOutside means that a key was tested outside the nodes, or that the backup needs none.
	KeyOutside
	// KeyLost means that the configured key is missing or wrong, and that no other copy was tested.
	KeyLost
)

// KeyState tests the configured key on a backup, and reads the records of RecordKey.
func (v *Vault) KeyState(ctx context.Context, cfg cluster.Config, e catalog.Entry) KeyState {
	if len(e.Manifest.Recipients) == 0 {
		return KeyOutside
	}
	keys, err := v.Identities()
	if err == nil && len(keys) > 0 && !v.keyIsOnNode(cfg, e.Manifest) {
		if err = v.TryKey(ctx, e, keys); err == nil {
			return KeyOutside
		}
	}
	lost := errors.Is(err, crypt.ErrKey) || errors.Is(err, fs.ErrNotExist)
	// The record of the configured file is outdated if that file does not work now.
	copies := slices.DeleteFunc(v.KeyCopies(ctx), func(k vault.KeyCopy) bool { return !k.Opens(e.Manifest) || err != nil && k.Place == v.keyPlace() })
	switch {
	case slices.ContainsFunc(copies, func(k vault.KeyCopy) bool { return !k.OnNode }):
		return KeyOutside
	case lost && len(copies) == 0:
		return KeyLost
	}
	return KeyUnconfirmed
}

// HasRecoveryKey reports whether a key other than an agent's is known to decrypt a backup.
func (v *Vault) HasRecoveryKey(ctx context.Context, cfg cluster.Config, e catalog.Entry) bool {
	keys, err := v.Identities()
	isOwn := err == nil && len(keys) > 0 && !v.keyIsAgents()
	return isOwn && v.TryKey(ctx, e, keys) == nil || v.KeyState(ctx, cfg, e) == KeyOutside
}

// RecordKey records in the vault that the configured key has decrypted a backup, so that a status on
// another machine knows of it. It reports whether the key is on a control plane node.
func (v *Vault) RecordKey(ctx context.Context, cfg cluster.Config, m catalog.Manifest) (onNode bool, err error) {
	if len(m.Recipients) == 0 {
		return false, nil
	}
	k := vault.KeyCopy{Recipients: v.ownRecipients(m), Place: v.keyPlace(), OnNode: v.keyIsOnNode(cfg, m)}
	if err := v.SaveKeyCopy(ctx, k); err != nil {
		return k.OnNode, i18n.Errorf("record the test of the key for `salvor status`: %w", err)
	}
	return k.OnNode, nil
}

// ownRecipients returns the backup's recipient that belongs to the configured key. The fingerprint of an
// SSH key cannot be derived from its private key, so for that it returns all of them.
func (v *Vault) ownRecipients(m catalog.Manifest) []string {
	for _, key := range v.keys {
		if key, ok := key.(*age.X25519Identity); ok {
			if r, err := crypt.ParseRecipient(key.Recipient().String()); err == nil && slices.Contains(m.Recipients, r.Fingerprint) {
				return []string{r.Fingerprint}
			}
		}
	}
	return m.Recipients
}

func (v *Vault) keyFile() string {
	path, _ := filepath.Abs(Expand(cmp.Or(v.Config.PassphraseFile, v.Config.Identity))) // it was read, or has failed, by that path
	return path
}

func (v *Vault) keyIsAgents() bool { return strings.HasPrefix(v.keyFile(), cluster.AgentDir+"/") }

func (v *Vault) keyPlace() string {
	machine, _ := os.Hostname() // the path alone will do
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(machine+":"+v.keyFile())))
}

// keyIsOnNode reports whether the configured key is an agent's, or this machine is a control plane node.
// The backup's peer URLs show that without a salvor.yaml, and for a node that reaches itself over SSH.
func (v *Vault) keyIsOnNode(cfg cluster.Config, m catalog.Manifest) bool {
	isLocal := func(h cluster.Host) bool { return cfg.Managed == nil && !cfg.IsRemote(h.Name) }
	return v.keyIsAgents() || slices.ContainsFunc(cfg.ControlPlanes().Hosts, isLocal) ||
		slices.ContainsFunc(m.PeerURLs(), namesThisMachine)
}

// namesThisMachine reports whether a URL has this machine's name or one of its addresses. Every machine
// has the loopback address, so that does not count.
func namesThisMachine(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	name, _ := os.Hostname()
	own, _ := net.InterfaceAddrs()
	return u.Hostname() == name || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && !n.IP.IsLoopback() && n.IP.Equal(net.ParseIP(u.Hostname()))
	})
}
