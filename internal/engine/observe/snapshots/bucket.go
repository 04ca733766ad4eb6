package snapshots

import (
	"context"
	"errors"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

var errOtherBucket = i18n.Errorf("this host's server does not upload snapshots to that bucket")

// folder opens a folder of the server's bucket with the server's credentials. An empty url selects the
// folder to which it uploads.
func (h Host) folder(ctx context.Context, url string) (uploaded.Folder, error) {
	server, ok := h.server()
	if !ok {
		return uploaded.Folder{}, errOtherBucket
	}
	b, err := server.Bucket(func(key string) (map[string]string, error) { return h.readSecret(ctx, key) })
	if err != nil {
		return uploaded.Folder{URL: uploaded.Scheme}, err
	}
	if b == (distro.Bucket{}) {
		return uploaded.Folder{}, errOtherBucket
	}
	if url == "" {
		url = uploaded.Scheme + path.Join(b.Name, b.Folder) + "/"
	}
	prefix, ok := strings.CutPrefix(url, uploaded.Scheme+b.Name+"/")
	if !ok {
		return uploaded.Folder{}, errOtherBucket
	}
	t, err := s3.New(url, clientOptions(b, prefix), target.Properties{})
	if err == nil {
		t.ReadCurrentVersions()
	}
	return uploaded.Folder{URL: url, Target: t}, err
}

// clientOptions makes the client connect as the server does, which uses the instance's role if it has no key.
func clientOptions(b distro.Bucket, prefix string) s3.Options {
	return s3.Options{Endpoint: b.Endpoint, Region: b.Region, Bucket: b.Name, Prefix: prefix,
		Plain: b.Plain, CA: b.CA, SkipVerify: b.SkipVerify, PathStyle: b.PathStyle, HostStyle: b.HostStyle,
		AccessKey: b.AccessKey, SecretKey: b.SecretKey, SessionToken: b.SessionToken,
		InstanceRole: !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")}
}

// BucketQuery says which of the uploaded snapshots a recovery could use.
type BucketQuery struct {
	// After is the time of the best other source.
	After time.Time `json:"after,omitzero"`
	// Known are the paths of the intact snapshots on the hosts. Their uploaded copies add nothing.
	Known []string `json:"known,omitempty"`
	// System is the UID of the cluster's kube-system namespace, if it is known.
	System string `json:"system,omitempty"`
}

// BucketFacts describes uploaded snapshots. Their paths are URLs.
type BucketFacts struct {
	// Listed is true if the bucket could be listed. Otherwise Snapshots has the reason, if there is a bucket.
	Listed    bool                    `json:"listed"`
	Snapshots []cluster.SnapshotFacts `json:"snapshots,omitempty"`
}

// SearchBucket downloads and checks the server's uploaded snapshots, newest first, until one is usable.
func (h Host) SearchBucket(ctx context.Context, q BucketQuery) BucketFacts {
	listCtx, cancel := probe.WithFractionOfTime(ctx, 3)
	defer cancel()
	f, err := h.folder(listCtx, "")
	if errors.Is(err, errOtherBucket) {
		return BucketFacts{}
	}
	var all []uploaded.Snapshot
	if err == nil {
		all, err = f.List(listCtx)
	}
	if err != nil {
		return BucketFacts{Snapshots: []cluster.SnapshotFacts{{Path: f.URL, DB: cluster.Unknown[cluster.DB]("%v", err)}}}
	}
	found := BucketFacts{Listed: true}
	for _, s := range h.ownUploads(all) {
		isCopy := func(file string) bool {
			return path.Base(file) == path.Base(s.URL) || path.Base(file) == copyName(s.URL)
		}
		if !s.Modified.After(q.After) || slices.ContainsFunc(q.Known, isCopy) {
			break
		}
		unread := cluster.SnapshotFacts{Path: s.URL, Size: s.Size, Modified: s.Modified, DB: probe.TimedOut[cluster.DB]()}
		facts := h.inspectCopy(ctx, unread, func() (*opener.Input, error) { return s.Download(ctx, f.Open, opener.Options{ForRecovery: true}) }, func(string) {})
		found.Snapshots = append(found.Snapshots, facts)
		replaced := q.System != "" && facts.Hazards.OK && facts.Hazards.Value.System != q.System
		if !facts.ReadWhole() || h.isUsable(facts) && !replaced {
			break
		}
	}
	return found
}

// ownUploads returns the snapshots that are named after a member, because clusters can share a folder. If
// there are none, it returns all.
func (h Host) ownUploads(all []uploaded.Snapshot) []uploaded.Snapshot {
	own := slices.DeleteFunc(slices.Clone(all), func(s uploaded.Snapshot) bool {
		return !slices.ContainsFunc(h.Config.Members, func(m cluster.Member) bool { return strings.Contains(path.Base(s.URL), "-"+m.Name+"-") })
	})
	if len(own) == 0 {
		return all
	}
	return own
}

// FindUploaded looks up a snapshot, or the newest in a folder. The result is zero if the server does not
// use that bucket.
func (h Host) FindUploaded(ctx context.Context, url string) (uploaded.Snapshot, error) {
	folder, name := uploaded.Split(url)
	f, err := h.folder(ctx, folder)
	switch {
	case errors.Is(err, errOtherBucket):
		return uploaded.Snapshot{}, nil
	case err != nil:
		return uploaded.Snapshot{}, err
	}
	return f.Find(ctx, name)
}

// OpenUploaded starts to download a snapshot that FindUploaded has returned.
func (h Host) OpenUploaded(ctx context.Context, s uploaded.Snapshot) (io.ReadCloser, error) {
	folder, _ := uploaded.Split(s.URL)
	f, err := h.folder(ctx, folder)
	if err != nil {
		return nil, err
	}
	return f.Open(ctx, s)
}
