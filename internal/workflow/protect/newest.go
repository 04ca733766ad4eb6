package protect

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Newest is the cluster's newest backup, as the operator's machine sees it.
type Newest struct {
	ID string
	// Missing describes the files that the backup lacks.
	Missing []i18n.Text
	// KeyTested is true if the operator's key is on this machine, and decrypts the backup.
	KeyTested bool
	// KeyOnNode is true if this machine is a control plane node.
	KeyOnNode bool
	// KeyUnrecorded is why the test of the key could not be recorded in the vault.
	KeyUnrecorded error
	// SignerUnrecorded says why that key's file does not name the signer of the backups. It is nil if it does.
	SignerUnrecorded error
}

// CheckNewest reads the newest backup in the way that a recovery from this machine would, and records
// that the key works.
func (s *Setup) CheckNewest(ctx context.Context) (n Newest, err error) {
	defer func() {
		if err != nil {
			err = i18n.Errorf("the agents are installed, but this machine cannot open their backup: %w", err)
		}
	}()
	v, err := backup.OpenVault(s.Config, backup.Options{})
	if err != nil {
		return n, err
	}
	defer v.Close()
	listing, err := v.ListCluster(ctx, s.Config.Cluster)
	if err != nil {
		return n, err
	}
	all := listing.Catalogue.Entries
	i := slices.IndexFunc(all, func(e catalog.Entry) bool { return e.Manifest.Cluster.Name == s.Config.Cluster })
	if i < 0 {
		return n, i18n.Errorf("the vault has no backup of this cluster")
	}
	n = Newest{ID: all[i].Manifest.ID, Missing: backup.NoteTexts(all[i].Manifest.Missing)}
	keys, err := v.Identities()
	if errors.Is(err, fs.ErrNotExist) || v.Config.Identity+v.Config.PassphraseFile == "" {
		return n, nil
	}
	if err != nil {
		return n, err
	}
	opened, err := v.Open(all[i], keys)
	if err != nil {
		return n, err
	}
	files, err := opened.Part(ctx, backup.BundlePart)
	if err != nil {
		return n, err
	}
	defer files.Close()
	_, err = io.Copy(io.Discard, files)
	if n.KeyTested = err == nil; n.KeyTested {
		n.KeyOnNode, n.KeyUnrecorded = v.RecordKey(ctx, s.Config, all[i].Manifest)
	}
	if n.KeyTested && v.Config.Identity != "" {
		_, n.SignerUnrecorded = backup.RecordSigners(v.Config.Identity, v.Config.Trusted)
	}
	return n, err
}
