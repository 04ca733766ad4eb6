package history

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// readMember reads the best running member, or else the first one whose WAL can be read.
func readMember(ctx context.Context, fleet *rpc.Fleet, q Query, shipped changes.Shipped, keys func() kube.Encryption) (failed reading) {
	members := slices.Clone(fleet.Config.Members)
	if _, best, _, err := backup.BestLiveMember(ctx, fleet); err == nil {
		i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Name == best })
		members[0], members[i] = members[i], members[0]
	}
	for _, m := range members {
		r := reading{shipped: shipped}
		err := r.readWrites(ctx, fleet, m, q, keys)
		if err == nil {
			return r
		}
		failed.note("cannot read the writes of member %s: %s", m.Name, err)
	}
	return failed
}

func (r *reading) readWrites(ctx context.Context, fleet *rpc.Fleet, m cluster.Member, q Query, keys func() kube.Encryption) error {
	h, err := fleet.Host(m.Host)
	if err != nil {
		return err
	}
	began := time.Now().UTC()
	stream, err := h.Writes(ctx, fleet.Config, m.Name, changes.Request{Since: q.Since, Scope: q.Scope, Shipped: r.shipped})
	if err != nil {
		return err
	}
	defer stream.Close()
	b := batch{query: q, into: r, decrypt: func(key string, value []byte) ([]byte, error) { return keys().Decrypt(key, value) }}
	needsKeys := false // they may have to be fetched from the host, which is busy with the stream
	for in := json.NewDecoder(stream); ; {
		var w changes.Write
		if err := in.Decode(&w); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		needsKeys = needsKeys || kube.IsEncrypted(w.Before) || kube.IsEncrypted(w.After)
		if b.add(w) && !needsKeys {
			b.start()
		}
	}
	var reach changes.Reach
	if err := stream.Result(&reach); err != nil {
		return err
	}
	if b.flush(); !reach.LeftOutShipped {
		r.shipped = changes.Shipped{}
	}
	source := Source{Kind: EtcdHistory, Name: m.Name, From: reach.From, To: reach.To}
	if reach.WAL {
		source.Kind = WAL
	}
	if reach.Live {
		source.To = began
	}
	if r.sources = append(r.sources, source); reach.Ranges > 0 {
		r.noteRanges()
	}
	return nil
}

// HostKeys returns the API servers' encryption keys. Without them, only the name of an encrypted
// object is known.
func HostKeys(ctx context.Context, fleet *rpc.Fleet) kube.Encryption {
	var b bundle.Bundle
	for _, n := range fleet.Config.APIServers() {
		h, err := fleet.Host(n.Host)
		if err != nil {
			continue
		}
		if files, err := h.Bundle(ctx, fleet.Config); err == nil {
			b.Hosts = append(b.Hosts, files)
		}
	}
	return b.Encryption()
}

// Audit is what the API servers' audit logs have.
type Audit struct {
	Requests []deletions.Request
	// Read is true if an audit log was read. Errors has one for each host whose log could not be read.
	Read   bool
	Errors []i18n.Text
}

// ReadAuditLogs returns the deletions since a time, and with writes also the creations and edits.
func ReadAuditLogs(ctx context.Context, fleet *rpc.Fleet, from time.Time, writes bool) (a Audit) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range fleet.Config.APIServers() {
		wg.Go(func() {
			h, err := fleet.Host(n.Host)
			if err != nil {
				return
			}
			audit, err := h.Audited(ctx, fleet.Config, from, writes)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				a.Errors = append(a.Errors, i18n.ErrorText(rpc.WithHost(n.Host, err)))
			}
			a.Read = a.Read || audit.Log != "" && err == nil
			a.Requests = append(a.Requests, audit.List...)
		})
	}
	wg.Wait()
	slices.SortFunc(a.Errors, func(x, y i18n.Text) int { return strings.Compare(x.String(), y.String()) })
	return a
}
