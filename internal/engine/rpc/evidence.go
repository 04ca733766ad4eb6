package rpc

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/host/transport"
)

type journalsParams struct {
	request
	Lines int `json:"lines"`
}

// Evidence collects the files from the host that are preserved with a case.
func (h *Host) Evidence(ctx context.Context, cfg cluster.Config) ([]local.EvidenceFile, error) {
	return decompressFiles(ask[[]local.EvidenceFile](ctx, h, methodEvidence, h.request(cfg)))
}

// Journals collects the host's systemd journals, which Evidence leaves out.
func (h *Host) Journals(ctx context.Context, cfg cluster.Config, lines int) ([]local.EvidenceFile, error) {
	return decompressFiles(ask[[]local.EvidenceFile](ctx, h, methodJournals, journalsParams{h.request(cfg), lines}))
}

func serveEvidence(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	return CompressFiles(local.Evidence(ctx, q.Config, q.Host))
}

func serveJournals(ctx context.Context, q journalsParams, _ func(transport.Progress)) (any, error) {
	return CompressFiles(local.Journals(ctx, q.Config, q.Host, q.Lines))
}

// CompressFiles compresses files in place, for a slow link. Most are logs, and a plan waits for them.
func CompressFiles(files []local.EvidenceFile) ([]local.EvidenceFile, error) {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // fails only for an invalid level
	for i, f := range files {
		var packed bytes.Buffer
		z.Reset(&packed)
		_, err := z.Write(f.Data)
		if err := errors.Join(err, z.Close()); err != nil {
			return nil, err
		}
		files[i].Data = packed.Bytes()
	}
	return files, nil
}

func decompressFiles(files []local.EvidenceFile, callErr error) ([]local.EvidenceFile, error) {
	for i, f := range files {
		z, err := gzip.NewReader(bytes.NewReader(f.Data))
		if err == nil {
			files[i].Data, err = io.ReadAll(z)
		}
		if err != nil {
			return nil, err
		}
	}
	return files, callErr
}
