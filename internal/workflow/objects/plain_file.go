package objects

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

// PlainFile returns a local path for a file or an s3:// URL. A snapshot that is zipped or in S3 is
// copied below o.Scratch, and remove deletes the copy. Any other name is returned unchanged.
func PlainFile(ctx context.Context, name string, o Options) (path string, remove func(), err error) {
	source := cluster.ParseSource(name)
	if !isUploaded(source) {
		return datadir.Unzipped(ctx, name, o.Scratch)
	}
	if bucket, _, _ := strings.Cut(source.Name, "?"); strings.Contains(bucket, "@") {
		return "", nil, i18n.Errorf("the URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	return datadir.InScratch(o.Scratch, func(dir string) (string, error) {
		if path, err := o.downloadThroughServer(ctx, source, dir); path != "" || err != nil {
			return path, err
		}
		if source.Host != "" {
			return "", i18n.Errorf("salvor.yaml has no server %s that uploads snapshots to this bucket", source.Host)
		}
		return o.downloadDirectly(ctx, source.Name, dir)
	})
}

// isUploaded reports whether a source is s3://… or snapshot:HOST:s3://….
func isUploaded(s cluster.Source) bool {
	return (s.Kind == cluster.SourceFile || s.Kind == cluster.SourceSnapshot) && uploaded.IsURL(s.Name)
}

// downloadThroughServer uses the first server that has settings for the bucket. It returns "" if there
// is none, or if the URL has options of its own.
func (o Options) downloadThroughServer(ctx context.Context, source cluster.Source, dir string) (string, error) {
	if strings.Contains(source.Name, "?") {
		return "", nil
	}
	fleet, err := o.hosts()
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer fleet.Close()
	var firstErr error
	for _, h := range fleet.Hosts() {
		if _, ok := fleet.Config.EmbeddedMember(h.Name); !ok || h.Name != cmp.Or(source.Host, h.Name) {
			continue
		}
		findCtx, cancel := context.WithTimeout(ctx, hostTimeout)
		s, err := h.FindUploaded(findCtx, fleet.Config, source.Name)
		cancel()
		if err != nil {
			firstErr = cmp.Or(firstErr, i18n.WithHint(err, "to read the bucket without the servers' settings, add ?endpoint=URL or ?region=REGION"))
		} else if s.URL != "" {
			o.remark("downloading %s (%s) through %s …", s.URL, i18n.Size(s.Size), h.Name)
			return s.Save(ctx, h.Uploads(fleet.Config), dir)
		}
	}
	return "", firstErr
}

// downloadDirectly uses the URL's options and the environment, as a vault target does.
func (o Options) downloadDirectly(ctx context.Context, url, dir string) (string, error) {
	url, options, _ := strings.Cut(url, "?")
	folder, name := uploaded.Split(url)
	t, err := backup.ForeignTarget("s3", folder+"?"+options)
	if err != nil {
		return "", err
	}
	f := uploaded.Folder{URL: folder, Target: t}
	s, err := f.Find(ctx, name)
	if err != nil {
		return "", err
	}
	o.remark("downloading %s (%s) …", s.URL, i18n.Size(s.Size))
	return s.Save(ctx, f.Open, dir)
}
