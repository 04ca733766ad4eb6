package rpc

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// The methods and streams that a backup uses. All of them are read-only.
const (
	methodMembers  = "backup.members"
	methodDisks    = "backup.disks"
	methodHash     = "backup.hash"
	methodBundle   = "backup.bundle"
	methodData     = "backup.data"
	methodTrace    = "backup.trace"
	methodBuilds   = "backup.builds"
	methodDescribe = "backup.api"

	snapshotSource = "snapshot"
	salvageSource  = "salvage"
	recordsSource  = "records"
	storedSource   = "stored-records"
)

// statusTimeout is how long a member may take to report its status.
const statusTimeout = 6 * time.Second

// MemberStatus is the status that a running member reports.
type MemberStatus struct {
	Member string                            `json:"member"`
	Live   cluster.Known[cluster.LiveMember] `json:"live"`
}

// Members returns the status of the host's members.
func (h *Host) Members(ctx context.Context, cfg cluster.Config) ([]MemberStatus, error) {
	return ask[[]MemberStatus](ctx, h, methodMembers, h.request(cfg))
}

func serveMembers(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return wait.Parallel(q.members(), func(m cluster.Member) MemberStatus {
		return MemberStatus{m.Name, etcd.Live(ctx, m, q.Config.ForHost(q.Host).Client)}
	}), nil
}

// Disk describes the data dir of a stopped member.
type Disk struct {
	Member string                         `json:"member"`
	Data   cluster.Known[cluster.DataDir] `json:"data"`
}

// Disks inspects the data dirs of the host's members.
func (h *Host) Disks(ctx context.Context, cfg cluster.Config) ([]Disk, error) {
	return ask[[]Disk](ctx, h, methodDisks, h.request(cfg))
}

func serveDisks(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	out := []Disk{}
	for _, m := range q.members() {
		out = append(out, Disk{m.Name, cluster.From(datadir.Inspect(ctx, m.DataDir, m.WALDir))})
	}
	return out, nil
}

type hashParams struct {
	request
	Member   string `json:"member"`
	Revision int64  `json:"revision"`
}

// HashRunning hashes a running member's db up to a revision, without delaying its writes.
func (h *Host) HashRunning(ctx context.Context, cfg cluster.Config, member string, revision int64) (datadir.RecordHash, error) {
	return ask[datadir.RecordHash](ctx, h, methodHash, hashParams{h.request(cfg), member, revision})
}

// HashFile implements observe.FileHasher.
func (h *Host) HashFile(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error) {
	hash, err := h.HashRunning(ctx, cfg, member, revision)
	switch {
	case hash.Compacted:
		err = i18n.Errorf("a compaction is in progress")
	case hash.Damaged:
		err = i18n.Errorf("the db has damaged pages")
	}
	return cluster.HashKV{Revision: revision, CompactRevision: hash.CompactRevision, Hash: hash.Sum}, err
}

func serveHash(ctx context.Context, p hashParams, _ func(transport.Progress)) (any, error) {
	m, ok := p.Config.Member(p.Member)
	if !ok {
		return nil, i18n.Errorf("member %q is not in the configuration", p.Member)
	}
	return datadir.HashRunning(ctx, m.DB(), p.Revision)
}

// Bundle collects the control plane's files on the host. The result contains secrets.
func (h *Host) Bundle(ctx context.Context, cfg cluster.Config) (bundle.Host, error) {
	return ask[bundle.Host](ctx, h, methodBundle, h.request(cfg))
}

func serveBundle(_ context.Context, q request, _ func(transport.Progress)) (any, error) {
	return collect.Bundle(q.Config, q.Host), nil
}

// Describe returns the discovery data of the host's API server, in the format of api.Describe.
func (h *Host) Describe(ctx context.Context, cfg cluster.Config) ([]byte, error) {
	return ask[[]byte](ctx, h, methodDescribe, h.request(cfg))
}

func serveDescribe(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	return collect.Describe(ctx, q.Config, q.Host)
}

type dataParams struct {
	request
	Member string `json:"member"`
	// All reads every key, and not only those that identify the cluster.
	All bool `json:"all,omitempty"`
}

// Data reads what a running member's data records about the control plane. The result contains
// secrets.
func (h *Host) Data(ctx context.Context, cfg cluster.Config, member string, all bool) (bundle.Data, error) {
	return ask[bundle.Data](ctx, h, methodData, dataParams{h.request(cfg), member, all})
}

func serveData(ctx context.Context, p dataParams, _ func(transport.Progress)) (any, error) {
	return collect.Data(ctx, p.Config, p.Member, p.All)
}

type traceParams struct {
	request
	Member string `json:"member"`
	collect.TraceRequest
}

// TraceHistory compares a serving member with a point in a history.
func (h *Host) TraceHistory(ctx context.Context, cfg cluster.Config, member string, q collect.TraceRequest) (collect.Trace, error) {
	return ask[collect.Trace](ctx, h, methodTrace, traceParams{h.request(cfg), member, q})
}

func serveTrace(ctx context.Context, p traceParams, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return collect.TraceHistory(ctx, p.Config, p.Member, p.TraceRequest)
}

// Builds returns the etcd clusters that Salvor has built, according to the journals on the host.
func (h *Host) Builds(ctx context.Context, cfg cluster.Config) (cluster.Builds, error) {
	return ask[cluster.Builds](ctx, h, methodBuilds, h.request(cfg))
}

func serveBuilds(_ context.Context, q request, _ func(transport.Progress)) (any, error) {
	return local.Builds(q.Config, q.Host), nil
}

type sourceParams struct {
	request
	Member string `json:"member"`
	// WAL is a WAL dir to replay on the member's db instead of its own.
	WAL string `json:"wal,omitempty"`
}

// Source is a stream from a host, such as a snapshot. It is complete only once it returns io.EOF.
type Source struct{ *transport.Download }

// Snapshot streams the db of a running member.
func (h *Host) Snapshot(ctx context.Context, cfg cluster.Config, member string) (Source, error) {
	return h.stream(ctx, snapshotSource, sourceParams{request: h.request(cfg), Member: member})
}

// Salvaged builds a snapshot from a stopped member's files in the host's state directory, and
// streams it. The member's files are only read. If wal is not empty, it is a directory on the host
// with another member's WAL to use instead. A copy made by CopyWAL is deleted afterwards.
func (h *Host) Salvaged(ctx context.Context, cfg cluster.Config, member, wal string) (Source, error) {
	return h.stream(ctx, salvageSource, sourceParams{h.request(cfg), member, wal})
}

type recordsParams struct {
	request
	Member   string `json:"member"`
	Revision int64  `json:"revision,omitempty"`
	OnlyKey  string `json:"onlyKey,omitempty"`
}

// Records streams the Kubernetes objects in a running member, in the format of collect.WriteRecords.
// The stream's result is a collect.Records.
func (h *Host) Records(ctx context.Context, cfg cluster.Config, member string, revision int64, onlyKey string) (Source, error) {
	return h.stream(ctx, recordsSource, recordsParams{h.request(cfg), member, revision, onlyKey})
}

type storedParams struct {
	request
	Source   string `json:"source"`
	Revision int64  `json:"revision,omitempty"`
}

// StoredRecords is Records for a snapshot, a copied data dir or a stopped member on the host.
func (h *Host) StoredRecords(ctx context.Context, cfg cluster.Config, source cluster.Source, revision int64) (Source, error) {
	return h.stream(ctx, storedSource, storedParams{h.request(cfg), source.String(), revision})
}

func serveStoredRecords(ctx context.Context, p storedParams, w io.Writer) (collect.Records, error) {
	h, err := p.host()
	if err != nil {
		return collect.Records{}, err
	}
	return collect.WriteStoredRecords(ctx, p.Config, h.StatePath(), cluster.ParseSource(p.Source), p.Revision, w)
}

func (h *Host) stream(ctx context.Context, source string, params any) (Source, error) {
	c, err := h.Client(ctx)
	if err != nil {
		return Source{}, err
	}
	p, err := c.Download(ctx, source, params, h.IsRemote())
	return Source{p}, err
}

// CopyWAL copies the files in a directory to another host for its next salvage, and returns their
// directory on that host.
func (h *Host) CopyWAL(ctx context.Context, dir string, to *Host) (string, error) {
	src, err := h.Client(ctx)
	if err != nil {
		return "", err
	}
	dst, err := to.Client(ctx)
	if err != nil {
		return "", err
	}
	path := collect.NewLentDir(to.StatePath())
	_, _, err = transport.Relay(ctx, src, dir, dst, path, nil)
	return path, err
}

// Sources returns the streams that a host can serve.
func Sources() transport.Sources {
	return transport.Sources{
		snapshotSource: sourceOf(func(ctx context.Context, p sourceParams, w io.Writer) (collect.SnapshotInfo, error) {
			return collect.Snapshot(ctx, p.Config, p.Member, w)
		}),
		salvageSource: sourceOf(func(ctx context.Context, p sourceParams, w io.Writer) (collect.SnapshotInfo, error) {
			return collect.Salvage(ctx, p.Config, p.Host, p.Member, p.WAL, w)
		}),
		goldenSource:   sourceOf(serveGolden),
		storedSource:   sourceOf(serveStoredRecords),
		writesSource:   sourceOf(serveWrites),
		digestSource:   sourceOf(serveDigests),
		uploadedSource: sourceOf(serveUploaded),
		recordsSource: sourceOf(func(ctx context.Context, p recordsParams, w io.Writer) (collect.Records, error) {
			return collect.WriteRecords(ctx, p.Config, p.Member, p.Revision, p.OnlyKey, w)
		}),
	}
}

// sourceOf adapts a function with typed parameters to a transport.Source.
func sourceOf[P, R any](f func(context.Context, P, io.Writer) (R, error)) transport.Source {
	return func(ctx context.Context, raw json.RawMessage, w io.Writer) (any, error) {
		p, err := transport.Params[P](raw)
		if err != nil {
			return nil, err
		}
		return f(ctx, p, w)
	}
}
