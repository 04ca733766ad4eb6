package snapshots

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The limits on searching a snapshot location for control plane files: the directory depth, the
// number of entries, the total bytes read from archives, and the bytes read from a configuration file.
const (
	maxPartsDepth   = 5
	maxPartsEntries = 5000
	maxArchiveBytes = 64 << 20
	maxConfigBytes  = 64 << 10
)

// errSearchLimit indicates that a search has exceeded one of its limits.
var errSearchLimit = i18n.Errorf("too many files to search")

// partSearch is the state of one search: what it has found, and how many more archive bytes it may read.
type partSearch struct {
	found     map[string]bool
	bytesLeft int64
}

// findParts reports which of the control plane's keys and configuration a snapshot location contains. Keys
// are recognized by file name, and the encryption configuration by its kind. No contents are kept.
func findParts(ctx context.Context, place string) ([]string, error) {
	s := &partSearch{found: map[string]bool{}, bytesLeft: maxArchiveBytes}
	var unread error
	entries := 0
	err := filepath.WalkDir(place, func(p string, d fs.DirEntry, err error) error {
		entries++
		if err == nil && entries > maxPartsEntries {
			err = errSearchLimit
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(place, p)
		if d.IsDir() {
			if strings.Count(rel, string(filepath.Separator)) >= maxPartsDepth {
				return fs.SkipDir
			}
			return nil
		}
		if !d.Type().IsRegular() {
			return nil
		}
		if err := s.checkFile(p); err != nil && unread == nil {
			unread = i18n.Errorf("%s: %w", rel, err)
		}
		return nil
	})
	wanted := allParts()
	if err == nil && len(s.found) < len(wanted) {
		err = unread // an unreadable file may contain the missing parts
	}
	return slices.DeleteFunc(wanted, func(part string) bool { return !s.found[part] }), err
}

func allParts() []string {
	return []string{cluster.PartCA, cluster.PartEtcdCA, cluster.PartAccounts, cluster.PartEncryption}
}

// checkFile looks in one file of a backup directory for the keys and configuration that a restore
// needs besides the snapshot. It opens archives to search their contents.
func (s *partSearch) checkFile(file string) error {
	name := filepath.ToSlash(file)
	if s.noteKey(name) {
		return nil
	}
	isConfig, archive, opaque := kindOf(name)
	switch {
	case opaque:
		return i18n.Errorf("cannot inspect this type of archive")
	case !isConfig && archive == "":
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if isConfig {
		return s.noteConfig(f)
	}
	return s.searchArchive(f, archive == "gz")
}

// kindOf classifies a file by its name. An archive that is encrypted or in an unsupported format is
// opaque, and could contain anything.
func kindOf(name string) (isConfig bool, archive string, opaque bool) {
	switch strings.ToLower(path.Ext(name)) {
	case ".yaml", ".yml", ".json", ".conf":
		return true, "", false
	case ".tar":
		return false, "tar", false
	case ".tgz":
		return false, "gz", false
	case ".gz":
		if strings.HasSuffix(strings.ToLower(name), ".tar.gz") {
			return false, "gz", false
		}
	case ".zip", ".xz", ".zst", ".bz2", ".7z", ".age", ".gpg", ".pgp", ".enc", ".txz", ".tbz":
		return false, "", true
	}
	return false, "", false
}

// noteKey records a private key by its file name, as kubeadm or a typical manual backup names it. It
// reports whether the name was recognized.
func (s *partSearch) noteKey(name string) bool {
	base := strings.ToLower(path.Base(name))
	ofEtcd := strings.Contains(strings.ToLower(path.Base(path.Dir(name))), "etcd")
	part := ""
	switch {
	case base == "ca.key" && ofEtcd, base == "etcd-ca.key", base == "etcd_ca.key":
		part = cluster.PartEtcdCA
	case base == "ca.key", base == "ca-key.pem" && !ofEtcd:
		part = cluster.PartCA
	case base == "ca-key.pem":
		part = cluster.PartEtcdCA
	case base == "sa.key", base == "service-account.key", base == "service-account-key.pem":
		part = cluster.PartAccounts
	}
	if part != "" {
		s.found[part] = true
	}
	return part != ""
}

func (s *partSearch) noteConfig(r io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(r, maxConfigBytes))
	if bytes.Contains(b, []byte(cluster.PartEncryption)) {
		s.found[cluster.PartEncryption] = true
	}
	return err
}

// searchArchive looks for the keys and the encryption configuration in a tar archive.
func (s *partSearch) searchArchive(r io.Reader, gzipped bool) error {
	if gzipped {
		z, err := gzip.NewReader(r)
		if err != nil {
			return err
		}
		defer z.Close()
		r = z
	}
	limited := &io.LimitedReader{R: r, N: s.bytesLeft}
	defer func() { s.bytesLeft = limited.N }()
	in := tar.NewReader(limited)
	for n := 0; n < maxPartsEntries; n++ {
		h, err := in.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && limited.N <= 0:
			return errSearchLimit
		case err != nil:
			return err
		}
		isConfig, _, _ := kindOf(h.Name)
		if h.Typeflag != tar.TypeReg || s.noteKey(h.Name) || !isConfig {
			continue
		}
		if err := s.noteConfig(in); err != nil {
			return err
		}
	}
	return errSearchLimit
}
