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
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

// OpenFile opens a local path, standard input or an s3:// URL. See opener.Open.
func OpenFile(ctx context.Context, name string, o Options) (*opener.Input, error) {
	source := cluster.ParseSource(name)
	if !isUploaded(source) {
		return opener.Open(ctx, name, o.forOpener())
	}
	if bucket, _, _ := strings.Cut(source.Name, "?"); strings.Contains(bucket, "@") {
		return nil, i18n.Errorf("the URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if in, err := o.downloadThroughServer(ctx, source); in != nil || err != nil {
		return in, err
	}
	if source.Host != "" {
		return nil, i18n.Errorf("salvor.yaml has no server %s that uploads snapshots to this bucket", source.Host)
	}
	return o.downloadDirectly(ctx, source.Name)
}

func (o Options) forOpener() opener.Options {
	return opener.Options{WALDir: o.WALDir, Scratch: o.Scratch, ForRecovery: o.ForRecovery, AllDataDirs: o.AllDataDirs, Stdin: o.Stdin, Remark: o.Remark}
}

// isUploaded reports whether a source is s3://… or snapshot:HOST:s3://….
func isUploaded(s cluster.Source) bool {
	return (s.Kind == cluster.SourceFile || s.Kind == cluster.SourceSnapshot) && uploaded.IsURL(s.Name)
}

// downloadThroughServer uses the first server that has settings for the bucket. It returns nil if there
// is none, or if the URL has options of its own.
func (o Options) downloadThroughServer(ctx context.Context, source cluster.Source) (*opener.Input, error) {
	if strings.Contains(source.Name, "?") {
		return nil, nil
	}
	fleet, err := o.hosts()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer fleet.Close()
	var firstErr error
	for _, h := range fleet.Hosts() {
		if _, ok := fleet.Config.EmbeddedMember(h.Name); !ok || h.Name != cmp.Or(source.Host, h.Name) {
			continue
		}
		findCtx, cancel := timelimit.WithTimeout(ctx, hostTimeout)
		s, err := h.FindUploaded(findCtx, fleet.Config, source.Name)
		cancel()
		if err != nil {
			firstErr = cmp.Or(firstErr, i18n.WithHint(err, "to read the bucket without the servers' settings, add ?endpoint=URL or ?region=REGION"))
		} else if s.URL != "" {
			o.remark("downloading %s (%s) through %s …", s.URL, i18n.Size(s.Size), h.Name)
			return s.Download(ctx, h.Uploads(fleet.Config), o.forOpener())
		}
	}
	return nil, firstErr
}

// downloadDirectly uses the URL's options and the environment, as a vault target does.
func (o Options) downloadDirectly(ctx context.Context, url string) (*opener.Input, error) {
	url, options, _ := strings.Cut(url, "?")
	folder, name := uploaded.Split(url)
	t, err := backup.ForeignTarget("s3", folder+"?"+options)
	if err != nil {
		return nil, err
	}
	f := uploaded.Folder{URL: folder, Target: t}
	s, err := f.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	o.remark("downloading %s (%s) …", s.URL, i18n.Size(s.Size))
	return s.Download(ctx, f.Open, o.forOpener())
}
