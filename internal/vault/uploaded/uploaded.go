// Package uploaded reads the snapshot files that another program, such as k3s, has uploaded to S3.
package uploaded

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Scheme is the start of a snapshot's URL, s3://BUCKET/KEY.
const Scheme = "s3://"

// IsURL reports whether a source's name is an S3 URL.
func IsURL(name string) bool { return strings.HasPrefix(name, Scheme) }

// Split splits a URL without options into that of a folder, which ends with a slash, and a file name.
// The name is empty if the URL is that of a bucket, or ends with a slash.
func Split(url string) (folder, name string) {
	if !strings.Contains(strings.TrimPrefix(url, Scheme), "/") {
		url += "/"
	}
	return path.Split(url)
}

// Snapshot is a file in a bucket.
type Snapshot struct {
	URL      string    `json:"url"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
}

// Folder is a folder in a bucket.
type Folder struct {
	// URL ends with a slash.
	URL    string
	Target target.Target
}

// List returns the files directly in the folder, newest first.
func (f Folder) List(ctx context.Context) ([]Snapshot, error) {
	objects, err := f.Target.List(ctx, "")
	var all []Snapshot
	for _, o := range objects {
		if o.Size > 0 && !strings.Contains(o.Key, "/") {
			all = append(all, Snapshot{f.URL + o.Key, o.Size, o.Modified})
		}
	}
	slices.SortFunc(all, func(a, b Snapshot) int { return cmp.Or(b.Modified.Compare(a.Modified), strings.Compare(b.URL, a.URL)) })
	return all, cmp.Or(err, ctx.Err())
}

// Find returns the named file, or the newest if name is empty.
func (f Folder) Find(ctx context.Context, name string) (Snapshot, error) {
	all, err := f.List(ctx)
	if err != nil {
		return Snapshot{}, err
	}
	for _, s := range all {
		if name == "" || s.URL == f.URL+name {
			return s, nil
		}
	}
	if len(all) == 0 {
		return Snapshot{}, i18n.Errorf("there are no files in %s: name a snapshot, or a folder with a slash at the end", f.URL)
	}
	return Snapshot{}, i18n.Errorf("%s does not exist; the newest file in its folder is %s", f.URL+name, path.Base(all[0].URL))
}

// Open starts to download a file.
func (f Folder) Open(ctx context.Context, s Snapshot) (io.ReadCloser, error) {
	return f.Target.Get(ctx, path.Base(s.URL), 0, s.Size)
}

// Opener starts a download, directly or through a host.
type Opener func(context.Context, Snapshot) (io.ReadCloser, error)

// Download opens the snapshot from a temporary copy.
func (s Snapshot) Download(ctx context.Context, open Opener, o opener.Options) (*opener.Input, error) {
	r, err := open(ctx, s)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return opener.OpenStream(ctx, s.URL, &sizedReader{r: r, size: s.Size}, s.Modified, o)
}

// sizedReader fails unless a download has the listed size. One that is cut off must not count as damage.
type sizedReader struct {
	r          io.Reader
	size, read int64
}

func (s *sizedReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if s.read += int64(n); s.read > s.size || errors.Is(err, io.EOF) && s.read < s.size {
		err = i18n.Errorf("expected %d {byte|bytes}, but read %d", s.size, s.read)
	}
	return n, err
}
