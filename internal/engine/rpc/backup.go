package rpc

import (
	"context"
	"encoding/json"
	"io"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// What a backup asks of a host. All of it only reads.
const (
	methodMembers = "backup.members"
	methodDisks   = "backup.disks"
	methodBundle  = "backup.bundle"
	methodData    = "backup.data"
	methodAPI     = "backup.api"

	snapshotSource = "snapshot"
	salvageSource  = "salvage"
	recordsSource  = "records"
	storedSource   = "stored-records"
)

// askLimit is how long a member may take to say how it is.
const askLimit = 6 * time.Second

// Standing is how a member is: alive, and what it says.
type Standing struct {
	Member string                            `json:"member"`
	Live   cluster.Known[cluster.LiveMember] `json:"live"`
}

// Members asks the host's members how they are.
func (h *Host) Members(ctx context.Context, cfg cluster.Config) ([]Standing, error) {
	var out []Standing
	err := h.call(ctx, methodMembers, h.question(cfg), &out, nil)
	return out, err
}

func members(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	here := q.members()
	out := make([]Standing, len(here))
	var wg sync.WaitGroup
	for i, m := range here {
		wg.Go(func() { out[i] = Standing{m.Name, etcd.Live(ctx, m, q.Config.On(q.Host).Client)} })
	}
	wg.Wait()
	return out, nil
}

// Disk is what a stopped member's files hold.
type Disk struct {
	Member string                         `json:"member"`
	Data   cluster.Known[cluster.DataDir] `json:"data"`
}

// Disks inspects the data dirs of the host's members.
func (h *Host) Disks(ctx context.Context, cfg cluster.Config) ([]Disk, error) {
	var out []Disk
	err := h.call(ctx, methodDisks, h.question(cfg), &out, nil)
	return out, err
}

func disks(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	out := []Disk{}
	for _, m := range q.members() {
		out = append(out, Disk{m.Name, cluster.From(datadir.Inspect(ctx, m.DataDir, m.WALDir))})
	}
	return out, nil
}

// Bundle collects what belongs to the control plane on the host. It holds
// secrets.
func (h *Host) Bundle(ctx context.Context, cfg cluster.Config) (bundle.Host, error) {
	var out bundle.Host
	err := h.call(ctx, methodBundle, h.question(cfg), &out, nil)
	return out, err
}

func files(_ context.Context, q question, _ func(transport.Progress)) (any, error) {
	return collect.Bundle(q.Config, q.Host), nil
}

// Describe gives what the host's API server says of itself, as api.Describe packs it.
func (h *Host) Describe(ctx context.Context, cfg cluster.Config) ([]byte, error) {
	var out []byte
	err := h.call(ctx, methodAPI, h.question(cfg), &out, nil)
	return out, err
}

func describe(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	return collect.Describe(ctx, q.Config, q.Host)
}

type dataParams struct {
	question
	Member string `json:"member"`
	// All reads every key, not only those that tell whose data it is.
	All bool `json:"all,omitempty"`
}

// Data asks a living member what its data says of the control plane. It holds
// secrets.
func (h *Host) Data(ctx context.Context, cfg cluster.Config, member string, all bool) (bundle.Data, error) {
	var out bundle.Data
	err := h.call(ctx, methodData, dataParams{h.question(cfg), member, all}, &out, nil)
	return out, err
}

func data(ctx context.Context, p dataParams, _ func(transport.Progress)) (any, error) {
	return collect.Data(ctx, p.Config, p.Member, p.All)
}

type sourceParams struct {
	question
	Member string `json:"member"`
	// WAL is the log to be replayed on the member's db, in the place of its own.
	WAL string `json:"wal,omitempty"`
}

// Source is a snapshot as it streams from a host. It is whole when it was read
// to io.EOF.
type Source struct{ *transport.Poured }

// Snapshot streams the db of a living member.
func (h *Host) Snapshot(ctx context.Context, cfg cluster.Config, member string) (Source, error) {
	return h.pour(ctx, snapshotSource, sourceParams{question: h.question(cfg), Member: member})
}

// Salvaged makes a snapshot of a stopped member's files, in the host's state
// folder, and streams it. The files themselves are only read. Wal, unless
// empty, is a folder of the host with another member's log, in the place of its
// own; what Lend has made is removed in the end.
func (h *Host) Salvaged(ctx context.Context, cfg cluster.Config, member, wal string) (Source, error) {
	return h.pour(ctx, salvageSource, sourceParams{h.question(cfg), member, wal})
}

type recordsParams struct {
	question
	Member   string `json:"member"`
	Revision int64  `json:"revision,omitempty"`
}

// Records streams what Kubernetes keeps in a living member, as machine.WriteRecords
// writes it; the stream's result is a machine.Records.
func (h *Host) Records(ctx context.Context, cfg cluster.Config, member string, revision int64) (Source, error) {
	return h.pour(ctx, recordsSource, recordsParams{h.question(cfg), member, revision})
}

type storedParams struct {
	question
	Source   string `json:"source"`
	Revision int64  `json:"revision,omitempty"`
}

// StoredRecords is Records for a snapshot, a copied data dir or a stopped member on the host.
func (h *Host) StoredRecords(ctx context.Context, cfg cluster.Config, source cluster.Source, revision int64) (Source, error) {
	return h.pour(ctx, storedSource, storedParams{h.question(cfg), source.String(), revision})
}

func storedRecords(ctx context.Context, p storedParams, w io.Writer) (collect.Records, error) {
	h, err := p.host()
	if err != nil {
		return collect.Records{}, err
	}
	return collect.WriteStoredRecords(ctx, p.Config, h.State(), cluster.ParseSource(p.Source), p.Revision, w)
}

func (h *Host) pour(ctx context.Context, source string, params any) (Source, error) {
	c, err := h.Client(ctx)
	if err != nil {
		return Source{}, err
	}
	p, err := c.Pour(ctx, source, params, h.Via == cluster.ViaSSH)
	return Source{p}, err
}

// Lend copies the files of a folder to another host for its next salvage, and
// gives the new folder.
func (h *Host) Lend(ctx context.Context, folder string, to *Host) (string, error) {
	src, err := h.Client(ctx)
	if err != nil {
		return "", err
	}
	dst, err := to.Client(ctx)
	if err != nil {
		return "", err
	}
	path := collect.Lent(to.State())
	_, _, err = transport.Relay(ctx, src, folder, dst, path, nil)
	return path, err
}

// Sources are the streams that a host makes, for host.Command.
func Sources() transport.Sources {
	return transport.Sources{
		snapshotSource: sourceOf(func(ctx context.Context, p sourceParams, w io.Writer) (collect.Made, error) {
			return collect.Snapshot(ctx, p.Config, p.Member, w)
		}),
		salvageSource: sourceOf(func(ctx context.Context, p sourceParams, w io.Writer) (collect.Made, error) {
			return collect.Salvage(ctx, p.Config, p.Host, p.Member, p.WAL, w)
		}),
		goldenSource: sourceOf(golden),
		storedSource: sourceOf(storedRecords),
		recordsSource: sourceOf(func(ctx context.Context, p recordsParams, w io.Writer) (collect.Records, error) {
			return collect.WriteRecords(ctx, p.Config, p.Member, p.Revision, w)
		}),
	}
}

func sourceOf[P, R any](f func(context.Context, P, io.Writer) (R, error)) transport.Source {
	return func(ctx context.Context, raw json.RawMessage, w io.Writer) (any, error) {
		p, err := transport.Params[P](raw)
		if err != nil {
			return nil, err
		}
		return f(ctx, p, w)
	}
}
