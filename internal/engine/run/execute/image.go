package execute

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
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

type salvage struct{ action.Salvage }

// done checks that the image at Out is complete and matches the report that datadir.Salvage writes to
// Out.json. It does not read the sources, which may have been moved aside since.
func (a salvage) done(ctx context.Context, _ Env) (action.State, any, error) {
	raw, err := os.ReadFile(a.Out + ".json")
	if errors.Is(err, fs.ErrNotExist) {
		return action.No, nil, nil
	}
	if err != nil {
		return action.Unsure, nil, err
	}
	r, sum, err := readReport(raw, a.Scattered)
	if err != nil {
		return action.No, nil, nil //nolint:nilerr // a partial report means that the salvage did not finish
	}
	s, err := etcd.CheckTrailer(ctx, a.Out)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return action.No, nil, nil
	case errors.Is(err, etcd.ErrNoTrailer):
		return action.Unsure, unsuref("%s exists but is not a complete image", a.Out), nil
	case err != nil:
		return action.Unsure, nil, err
	case s.SHA256 != sum:
		return action.Unsure, unsuref("%s does not match its salvage report", a.Out), nil
	}
	return action.Yes, r, nil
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

func (a salvage) do(ctx context.Context, _ Env, progress Progress) (any, error) {
	state, result, err := a.done(ctx, Env{})
	if err != nil || state == action.Yes {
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

type checkImage struct{ action.CheckImage }

// done always returns No, because the file may have changed since the last check.
func (checkImage) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

// do only reads, so it cannot be left half done.
func (a checkImage) do(ctx context.Context, _ Env, _ Progress) (any, error) {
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
func (a checkImage) inspect(ctx context.Context) (s cluster.SnapshotFacts, content cluster.Known[cluster.Content], wasVerified bool, err error) {
	if l, ok := datadir.LoadVerified(a.Path); ok && (a.NoContent || l.Content.SHA256 != "") {
		return l.Snapshot, cluster.Is(l.Content), true, nil
	}
	s, content, err = datadir.InspectContent(ctx, a.Path)
	return s, content, false, err
}

type saveSnapshot struct{ action.SaveSnapshot }

func (a saveSnapshot) done(ctx context.Context, _ Env) (action.State, any, error) {
	s, err := etcd.CheckTrailer(ctx, a.Out)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return action.No, nil, nil
	case errors.Is(err, etcd.ErrNoTrailer):
		return action.Unsure, unsuref("%s exists but is not a complete snapshot; move it away", a.Out), nil
	case err != nil:
		return action.Unsure, nil, err
	}
	return action.Yes, s, nil
}

// do connects only to this member, because the snapshot must have this member's state.
func (a saveSnapshot) do(ctx context.Context, env Env, progress Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == action.Yes {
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
