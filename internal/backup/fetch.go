package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Candidate is a backup that a control plane could be recovered from.
type Candidate struct {
	ID       string          `json:"id"`
	Created  time.Time       `json:"created"`
	Age      time.Duration   `json:"age_ns"`
	Cluster  catalog.Cluster `json:"cluster"`
	Revision int64           `json:"revision"`
	Highest  int64           `json:"highest,omitempty"` // the highest revision of any member when it was taken
	Salvaged bool            `json:"salvaged,omitempty"`
	// Proven is the newest successful test restore in which etcd served the backup. It is absent if
	// there was none, or if the last test restore failed.
	Proven *catalog.Proof `json:"proven,omitempty"`
	// Failed is true if the last test restore did not pass.
	Failed bool `json:"failed,omitempty"`
	// Here lists the reachable targets that have a copy.
	Here []string `json:"here"`
	// Away lists the targets and removable media that have a copy but are currently unavailable.
	Away []string `json:"away,omitempty"`
	// Fetch is the number of encrypted bytes to download, and Bytes the size of the snapshot. Time is
	// the download time at the measured speed, or zero if the speed was not measured.
	Fetch   int64          `json:"fetch"`
	Bytes   int64          `json:"bytes"`
	SHA256  string         `json:"sha256"` // of the snapshot file
	Time    time.Duration  `json:"time_ns,omitempty"`
	Trust   catalog.Trust  `json:"trust"`
	Missing []catalog.Note `json:"missing,omitempty"`

	entry      catalog.Entry
	origin     retention.Origin
	superseded bool
}

// Usable reports whether the backup has a reachable copy, and has not failed its last test restore.
func (c Candidate) Usable() bool { return !c.Failed && len(c.Here) > 0 }

// Entry returns the backup's catalog entry.
func (c Candidate) Entry() catalog.Entry { return c.entry }

// Candidates lists the backups of a cluster, best first: proven before unproven, and then newest
// first. If the cluster has no identity, every backup matches.
func (v *Vault) Candidates(ctx context.Context, cluster catalog.Cluster, now time.Time) ([]Candidate, vault.Catalogue, error) {
	return v.CandidatesWithID(ctx, "", cluster, now)
}

// CandidatesWithID is Candidates limited to the backup with an ID, unless id is empty.
func (v *Vault) CandidatesWithID(ctx context.Context, id string, cluster catalog.Cluster, now time.Time) ([]Candidate, vault.Catalogue, error) {
	cat, err := v.ListOne(ctx, id)
	if err != nil {
		return nil, cat, err
	}
	origins, err := v.origins(ctx, cat)
	if err != nil {
		return nil, cat, err
	}
	identified := cluster.KubeSystemUID != "" || cluster.ID != ""
	matching := slices.DeleteFunc(slices.Clone(cat.Entries), func(e catalog.Entry) bool { return identified && e.Manifest.Cluster.Match(cluster) != nil })
	return rank(matching, origins, v.Objectives.ProofLevel, now), cat, nil
}

// rank returns the backups that have a copy, the proven ones first. Backups of rehearsals
// and of second clusters come last.
func rank(entries []catalog.Entry, origins map[string]retention.Origin, proofLevel int, now time.Time) []Candidate {
	var proven, unproven, foreign []Candidate
	for _, e := range entries {
		c := newCandidate(e, proofLevel, now)
		c.origin = origins[c.ID]
		switch {
		case len(c.Here) == 0 && len(c.Away) == 0: // no copy is left
		case c.origin.Excluded():
			foreign = append(foreign, c)
		case c.Proven != nil:
			proven = append(proven, c)
		default:
			unproven = append(unproven, c)
		}
	}
	return slices.Concat(proven, unproven, foreign)
}

func newCandidate(e catalog.Entry, proofLevel int, now time.Time) Candidate {
	m := e.Manifest
	c := Candidate{ID: m.ID, Created: m.Created, Age: max(0, now.Sub(m.Created)), Cluster: m.Cluster, Revision: m.Revision,
		Highest: m.Highest, Salvaged: m.Salvaged, Trust: e.Trust, Missing: m.Missing, Here: []string{}, entry: e}
	if p, ok := e.Proven(proofLevel); ok {
		c.Proven = &p
	} else {
		c.Failed = len(e.Proofs) > 0
	}
	if p, ok := dataPart(m); ok {
		c.Fetch, c.Bytes, c.SHA256 = p.Sealed.Size, p.Plain.Size, p.Plain.SHA256
	}
	for _, copy := range e.Copies {
		switch copy.State {
		case catalog.Complete, catalog.Damaged: // the intact parts of a damaged copy are still useful
			c.Here = append(c.Here, copy.Target)
		case catalog.Unavailable:
			c.Away = append(c.Away, copy.Target)
		}
	}
	return c
}

// dataPart returns the part that holds the cluster's data.
func dataPart(m catalog.Manifest) (catalog.Part, bool) {
	if m.Objects != nil {
		return m.Part(ObjectsPart)
	}
	return m.Part(SnapshotPart)
}

// Fetched is a snapshot that was fetched.
type Fetched struct {
	Path    string          `json:"path"`
	Backup  string          `json:"backup"`
	Bytes   int64           `json:"bytes"`
	SHA256  string          `json:"sha256"`
	Targets []vault.Fetched `json:"-"`
	Took    time.Duration   `json:"took_ns"`
}

// Fetch writes a candidate's etcd snapshot to path, which must not exist. It downloads ranges in
// parallel from the fastest copies, and falls back on another copy for a damaged range. The data is
// decrypted and verified in a single pass. The file is created atomically, with mode 0600.
func (v *Vault) Fetch(ctx context.Context, c Candidate, path string) (got Fetched, err error) {
	if c.ThroughAPI() {
		return got, c.noSnapshotError()
	}
	begin := time.Now()
	err = v.withOpened(c, func(opened *vault.Opened) error {
		err := fetchPart(ctx, opened, SnapshotPart, path)
		got = Fetched{Path: path, Backup: c.ID, Bytes: c.Bytes, SHA256: c.SHA256, Targets: opened.Fetched(), Took: time.Since(begin)}
		return err
	})
	return got, err
}

// Bundle fetches a candidate's bundle. The bundle contains secrets.
func (v *Vault) Bundle(ctx context.Context, c Candidate) (b bundle.Bundle, err error) {
	err = v.withOpened(c, func(opened *vault.Opened) error {
		b, err = readBundle(ctx, opened)
		return err
	})
	return b, err
}

func readBundle(ctx context.Context, opened *vault.Opened) (bundle.Bundle, error) {
	r, err := opened.Part(ctx, BundlePart)
	if err != nil {
		return bundle.Bundle{}, err
	}
	b, err := bundle.Read(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return bundle.Bundle{}, err
	}
	return b, nil
}

// fetchPart downloads a part to a temporary file, and renames it to path once it is verified.
func fetchPart(ctx context.Context, o *vault.Opened, part, path string) (err error) {
	if _, err := os.Lstat(path); err == nil {
		return i18n.Errorf("%s: %w: choose another name", path, fs.ErrExist)
	}
	described, _ := o.Manifest.Part(part)
	if err := diskspace.CheckForRecovery(filepath.Dir(path), described.Plain.Size); err != nil {
		return err
	}
	r, err := o.Part(ctx, part)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	dir, remove, err := durable.MakeTempDir(filepath.Dir(path), ".salvor-fetch-")
	if err != nil {
		return err
	}
	defer remove()
	temp := filepath.Join(dir, filepath.Base(path))
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(&durable.WritebackWriter{File: f}, struct{ io.Reader }{r}, make([]byte, 1<<20))
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return MoveToNewName(temp, path)
}

// MoveToNewName durably renames a file. It fails if path exists.
func MoveToNewName(temp, path string) error {
	if err := os.Link(temp, path); err != nil { // unlike a rename, this never overwrites
		if errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := os.Rename(temp, path); err != nil { // the file system has no hard links
			return err
		}
	}
	return durable.SyncDir(filepath.Dir(path))
}

// isDamage reports whether err is caused by a damaged backup, rather than by an unreachable target.
func isDamage(err error) bool {
	return errors.Is(err, vault.ErrChunk) || errors.Is(err, crypt.ErrDigest)
}

// isLocalError reports whether err is caused by this host, rather than by the data.
func isLocalError(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// APIServer returns the command line of the first API server in a bundle.
func APIServer(b bundle.Bundle) (bundle.Command, error) {
	cfg, err := config.Parse("the backup's salvor.yaml", b.Config)
	for _, h := range b.Hosts {
		n, _ := cfg.Node(h.Name)
		if c := h.Command(n.APIServer); len(c.Argv) > 0 {
			return c, nil
		}
	}
	return bundle.Command{}, cmp.Or(err, i18n.Errorf("the backup has no static pod manifest or systemd unit for kube-apiserver"))
}
