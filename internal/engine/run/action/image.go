package action

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// KindSalvage is the Kind of Salvage.
const KindSalvage Kind = "salvage"

// Salvage replays a stopped member's WAL on a db, and writes the newest state that can be verified
// as a clean snapshot. The source files are not changed.
type Salvage struct {
	// DB is empty if the state is built from the WAL alone.
	DB string `json:"db"`
	// WALDir is empty if there is no WAL.
	WALDir string `json:"walDir"`
	// Out is the snapshot file that is written.
	Out string `json:"out"`
	// Served is true if the member was serving from this db and WAL when the plan was made.
	Served bool `json:"served,omitempty"`
	// Scattered recovers records page by page from a db whose B+tree is broken.
	Scattered bool `json:"scattered,omitempty"`
	// AlreadyDown is true if the result is only kept, and the member was down before the plan, which need not stop it.
	AlreadyDown bool `json:"alreadyDown,omitempty"`
}

// Kind implements Action.
func (Salvage) Kind() Kind { return KindSalvage }

// Risk implements Action.
func (Salvage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (Salvage) Traits() Traits { return Traits{ReadsMemberFiles: true} }

// Text implements Action.
func (a Salvage) Text() i18n.Text {
	switch {
	case a.Scattered:
		return i18n.New("action.scavenge", "Recover the readable pages of the damaged db %s into a new image; the db is not modified", a.DB)
	case a.DB == "" && a.WALDir != "":
		return i18n.New("action.salvage-log",
			"Create a new image by replaying the WAL %s from its first entry; the WAL is not modified", a.WALDir)
	case a.WALDir == "":
		return i18n.New("action.salvage-alone", "Create a new image from the db %s, without a WAL; the db is not modified", a.DB)
	}
	return i18n.New("action.salvage",
		"Replay the WAL %[2]s on the db %[1]s to create a new image; the originals are not modified", a.DB, a.WALDir)
}

// done checks that the image at Out is complete and matches the report that datadir.Salvage writes to
// Out.json. It does not read the sources, which may have been moved aside since.
func (a Salvage) done(ctx context.Context, _ Env) (State, any, error) {
	raw, err := os.ReadFile(a.Out + ".json")
	if errors.Is(err, fs.ErrNotExist) {
		return No, nil, nil
	}
	if err != nil {
		return Unsure, nil, err
	}
	r, sum, err := readReport(raw, a.Scattered)
	if err != nil {
		return No, nil, nil //nolint:nilerr // a partial report means that the salvage did not finish
	}
	s, err := etcd.CheckTrailer(ctx, a.Out)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return No, nil, nil
	case errors.Is(err, etcd.ErrNoTrailer):
		return Unsure, unsuref("%s exists but is not a complete image", a.Out), nil
	case err != nil:
		return Unsure, nil, err
	case s.SHA256 != sum:
		return Unsure, unsuref("%s does not match its salvage report", a.Out), nil
	}
	return Yes, r, nil
}

// Source returns the files that are read.
func (a Salvage) Source() *cluster.MemberFiles {
	return &cluster.MemberFiles{DB: a.DB, WALDir: a.WALDir, Served: a.Served}
}

func readReport(raw []byte, scattered bool) (report any, sha256 string, err error) {
	if scattered {
		var r datadir.RecoveredPages
		err := json.Unmarshal(raw, &r)
		return r, r.SHA256, err
	}
	var r datadir.Report
	err = json.Unmarshal(raw, &r)
	return r, r.SHA256, err
}

func (a Salvage) do(ctx context.Context, _ Env, progress Progress) (any, error) {
	state, result, err := a.done(ctx, Env{})
	if err != nil || state == Yes {
		return result, err
	}
	if err := os.MkdirAll(filepath.Dir(a.Out), 0o700); err != nil {
		return nil, i18n.Errorf("salvage: %w", err)
	}
	source := *a.Source()
	if a.Scattered {
		return datadir.RecoverPages(ctx, source, a.Out, progress.bytes)
	}
	report, err := datadir.Salvage(ctx, source, a.Out, progress.bytes)
	if err != nil {
		return nil, err
	}
	checksum.Save(a.Out, checksum.Sums{SHA256: report.SHA256, CRC: report.CRC})
	return report, nil
}

// Image is the result of CheckImage. The result of Salvage has the same fields, and more.
type Image struct {
	Image           string          `json:"image"`
	SHA256          string          `json:"sha256"`
	Bytes           int64           `json:"bytes"`
	Revision        int64           `json:"revision"`
	CompactRevision int64           `json:"compactRevision"`
	Keys            int64           `json:"keys"`
	Content         cluster.Content `json:"content"`
	// Preverified is true if the snapshot was checked when it was copied to the host, and has not changed
	// since.
	Preverified bool `json:"landed,omitempty"`
}

// KindCheckImage is the Kind of CheckImage.
const KindCheckImage Kind = "check-image"

// CheckImage verifies a snapshot's checksum and structure, and computes its content fingerprint. It
// takes the place of Salvage when the source is a snapshot.
type CheckImage struct {
	Path string `json:"path"`
	// SHA256 is the digest that the file had when the plan was made.
	SHA256 string `json:"sha256,omitempty"`
	// NoContent is true if the plan does not need the fingerprint.
	NoContent bool `json:"noContent,omitempty"`
}

// Kind implements Action.
func (CheckImage) Kind() Kind { return KindCheckImage }

// Risk implements Action.
func (CheckImage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckImage) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckImage) Text() i18n.Text {
	return i18n.New("action.check-image",
		"Check the snapshot %s: checksum, structure, content", a.Path)
}

// done always returns No, because the file may have changed since the last check.
func (CheckImage) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// do only reads, so it cannot be left half done.
func (a CheckImage) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	s, content, wasVerified, err := a.inspect(ctx)
	if err != nil {
		return nil, i18n.Errorf("check image: %w", err)
	}
	switch {
	case a.SHA256 != "" && s.SHA256 != a.SHA256:
		return nil, i18n.Errorf("check image %s: the file has changed since the plan was made (sha256 %s, expected %s); make a new plan", a.Path, s.SHA256, a.SHA256)
	case s.Trailer != cluster.TrailerGood:
		return nil, i18n.Errorf("check image %s: its sha256 trailer is %s, so it cannot be verified as the file that was saved", a.Path, s.Trailer)
	case len(s.Damage) > 0:
		d := s.Damage[0]
		return nil, i18n.Errorf("check image %s: damaged in %d {place|places}, first at byte %d: %s", a.Path, len(s.Damage), d.Offset, d.Explain())
	case !s.DB.OK:
		return nil, i18n.Errorf("check image %s: %s", a.Path, s.DB.Explain())
	case !content.OK:
		return nil, i18n.Errorf("check image %s: %s", a.Path, content.Explain())
	}
	db := s.DB.Value
	return Image{Image: a.Path, SHA256: s.SHA256, Bytes: s.Size, Revision: db.Revision,
		CompactRevision: db.CompactRevision, Keys: cmp.Or(content.Value.Keys, s.Keys), Content: content.Value, Preverified: wasVerified}, nil
}

// inspect checks the snapshot. It reuses the result from when the file was fetched, if the file has not
// changed since.
func (a CheckImage) inspect(ctx context.Context) (s cluster.SnapshotFacts, content cluster.Known[cluster.Content], wasVerified bool, err error) {
	if l, ok := datadir.LoadVerified(a.Path); ok && (a.NoContent || l.Content.SHA256 != "") {
		return l.Snapshot, cluster.Is(l.Content), true, nil
	}
	s, content, err = datadir.InspectContent(ctx, a.Path)
	return s, content, false, err
}

// KindSaveSnapshot is the Kind of SaveSnapshot.
const KindSaveSnapshot Kind = "save-snapshot"

// SaveSnapshot takes a snapshot from a running member. It does not need a quorum.
type SaveSnapshot struct {
	Member string `json:"member"`
	// Out is the snapshot file that is written.
	Out string `json:"out"`
	// DataDir is set if the etcd at the member's address runs on this data dir instead of the member's.
	DataDir string `json:"dataDir,omitempty"`
}

// Kind implements Action.
func (SaveSnapshot) Kind() Kind { return KindSaveSnapshot }

// Risk implements Action.
func (SaveSnapshot) Risk() Risk { return RiskNone }

// Traits implements Action.
func (SaveSnapshot) Traits() Traits { return Traits{} }

// Text implements Action.
func (a SaveSnapshot) Text() i18n.Text {
	return i18n.New("action.save-snapshot", "Save a snapshot from %s before anything changes", a.Member)
}

func (a SaveSnapshot) done(ctx context.Context, _ Env) (State, any, error) {
	s, err := etcd.CheckTrailer(ctx, a.Out)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return No, nil, nil
	case errors.Is(err, etcd.ErrNoTrailer):
		return Unsure, unsuref("%s exists but is not a complete snapshot; move it away", a.Out), nil
	case err != nil:
		return Unsure, nil, err
	}
	return Yes, s, nil
}

// do connects only to this member, because the snapshot must have this member's state.
func (a SaveSnapshot) do(ctx context.Context, env Env, progress Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == Yes {
		return result, err
	}
	m, err := env.member(a.Member)
	if err != nil {
		return nil, i18n.Errorf("save snapshot: %w", err)
	}
	m.DataDir = cmp.Or(a.DataDir, m.DataDir)
	c, err := etcd.DialMember(ctx, m, env.Config.Client)
	if err != nil {
		return nil, i18n.Errorf("save snapshot: %w", err)
	}
	defer c.Close()
	if err := os.MkdirAll(filepath.Dir(a.Out), 0o700); err != nil {
		return nil, i18n.Errorf("save snapshot: %w", err)
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, i18n.Errorf("save snapshot: %w", err)
	}
	// The directory may share its disk with a serving member, which a full disk would stop.
	if err := diskspace.CheckForRecovery(filepath.Dir(a.Out), status.DBSize); err != nil {
		return nil, i18n.Errorf("save snapshot of %s: %w", a.Member, err)
	}
	return c.SaveSnapshot(ctx, a.Out, progress.bytes)
}
