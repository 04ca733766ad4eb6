package rpc

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

const (
	methodSearchBucket = "snapshots.search-bucket"
	methodFindUploaded = "snapshots.find-uploaded"
	methodExtract      = "snapshots.extract"
	methodServerTokens = "snapshots.tokens"
	uploadedSource     = "snapshots.uploaded"
)

type searchBucketParams struct {
	request
	Query  snapshots.BucketQuery `json:"query"`
	Budget time.Duration         `json:"budget"`
}

// SearchBucket makes the host check the snapshots that its server has uploaded, within budget.
func (h *Host) SearchBucket(ctx context.Context, cfg cluster.Config, q snapshots.BucketQuery, budget time.Duration) (snapshots.BucketFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*budget)
	defer cancel()
	return ask[snapshots.BucketFacts](ctx, h, methodSearchBucket, searchBucketParams{h.request(cfg), q, budget})
}

func serveSearchBucket(ctx context.Context, p searchBucketParams, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Budget)
	defer cancel()
	return local.Snapshots(p.Config, p.Host).SearchBucket(ctx, p.Query), nil
}

type uploadedParams struct {
	request
	uploaded.Snapshot
}

// FindUploaded looks up an S3 URL with the settings of the host's server. The result is zero if the
// server does not use that bucket.
func (h *Host) FindUploaded(ctx context.Context, cfg cluster.Config, url string) (uploaded.Snapshot, error) {
	return ask[uploaded.Snapshot](ctx, h, methodFindUploaded, uploadedParams{h.request(cfg), uploaded.Snapshot{URL: url}})
}

func serveFindUploaded(ctx context.Context, p uploadedParams, _ func(transport.Progress)) (any, error) {
	return local.Snapshots(p.Config, p.Host).FindUploaded(ctx, p.URL)
}

// Uploads returns a function that streams what FindUploaded has found. The credentials stay on the host.
func (h *Host) Uploads(cfg cluster.Config) uploaded.Opener {
	return func(ctx context.Context, s uploaded.Snapshot) (io.ReadCloser, error) {
		return h.stream(ctx, uploadedSource, uploadedParams{h.request(cfg), s})
	}
}

func serveUploaded(ctx context.Context, p uploadedParams, w io.Writer) (int64, error) {
	r, err := local.Snapshots(p.Config, p.Host).OpenUploaded(ctx, p.Snapshot)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return io.Copy(w, r)
}

type extractParams struct {
	request
	Name string `json:"name"`
	Case string `json:"case"`
}

// Extract makes the host store a plain copy of an archived or uploaded snapshot with the case's fetched backups.
func (h *Host) Extract(ctx context.Context, cfg cluster.Config, name, caseName string) (snapshots.Extracted, error) {
	if _, err := h.Hold(ctx, transport.Hold{Dir: caseName, Snapshot: true}); err != nil {
		return snapshots.Extracted{}, err
	}
	return ask[snapshots.Extracted](ctx, h, methodExtract, extractParams{h.request(cfg), name, caseName})
}

func serveExtract(ctx context.Context, p extractParams, _ func(transport.Progress)) (any, error) {
	h, err := p.host()
	if err != nil {
		return nil, err
	}
	if err := transport.ValidName(p.Case); err != nil {
		return nil, err
	}
	return local.Snapshots(p.Config, p.Host).Extract(ctx, p.Name, filepath.Join(h.FetchedPath(), p.Case))
}

// ServerTokens returns the tokens with which the host's server decrypts bootstrap data. They are secret.
func (h *Host) ServerTokens(ctx context.Context, cfg cluster.Config) ([]string, error) {
	return ask[[]string](ctx, h, methodServerTokens, h.request(cfg))
}

func serveServerTokens(_ context.Context, q request, _ func(transport.Progress)) (any, error) {
	return local.Snapshots(q.Config, q.Host).Tokens(), nil
}
