package objects

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// openOnHost copies the objects of a source from one of the hosts in salvor.yaml. A running
// member is also read on its own host, because the client certificates are there.
func (s *Source) openOnHost(ctx context.Context, source cluster.Source, o Options) error {
	if o.WALDir != "" && source.Kind != cluster.SourceLive {
		return i18n.Errorf("a WAL directory cannot be specified for %s: run this command on its host, with the path of the data dir", source)
	}
	cfg, err := o.config(source)
	if err != nil {
		return err
	}
	if cfg.Managed != nil {
		if source.Kind != cluster.SourceLive {
			return i18n.Errorf("open %s: %w", source, cluster.ErrManaged)
		}
		return s.openManaged(ctx, *cfg.Managed, o)
	}
	if o.Fleet == nil {
		return i18n.Errorf("open %s: no host is reachable", source)
	}
	fleet, err := o.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	host, liveMember, err := locate(ctx, fleet, source, o)
	if err != nil {
		return err
	}
	var stream rpc.Source
	if liveMember == "" {
		s.info.describe(i18n.Verbatim(source.String()))
		stream, err = host.StoredRecords(ctx, cfg, source, o.Revision)
	} else {
		s.info.describe(i18n.Textf("live etcd member %s on host %s", liveMember, host.Name))
		if o.Revision == 0 {
			s.info.At = time.Now().UTC()
		}
		stream, err = host.Records(ctx, cfg, liveMember, o.Revision, o.OnlyKey)
	}
	if err == nil {
		defer stream.Close()
		err = s.receive(stream, o)
	}
	if err != nil {
		return i18n.Errorf("read %s: %w", s.info.WhatText, err)
	}
	return nil
}

// locate returns the host of a source, and the member to query if the source is a running etcd.
func locate(ctx context.Context, fleet *rpc.Fleet, source cluster.Source, o Options) (host *rpc.Host, liveMember string, err error) {
	switch source.Kind {
	case cluster.SourceLive:
		if host, liveMember, _, err = backup.BestLiveMember(ctx, fleet); err != nil {
			err = i18n.Errorf("%w; to read one member, running or stopped, use survivor:MEMBER", err)
		}
		return host, liveMember, err
	case cluster.SourceSurvivor:
		m, ok := fleet.Config.Member(source.Name)
		if !ok {
			return nil, "", i18n.Errorf("member %q is not in the configuration", source.Name)
		}
		if host, err = fleet.Host(m.Host); err != nil {
			return nil, "", err
		}
		members, err := host.Members(ctx, fleet.Config)
		for _, status := range members {
			switch {
			case status.Member != m.Name:
			case status.Live.OK:
				liveMember = m.Name
			default:
				o.remark("%s is not responding (%s); reading its data dir", m.Name, status.Live.Explain())
			}
		}
		return host, liveMember, err
	default:
		host, err = fleet.Host(source.Host)
		return host, "", err
	}
}

// receive stores a stream of records in a temporary file under o.Scratch.
func (s *Source) receive(stream rpc.Source, o Options) error {
	spool, err := newSpool(o.Scratch)
	if err != nil {
		return err
	}
	var summary collect.Records
	if err = spool.readFrom(stream); err == nil {
		err = errors.Join(stream.Result(&summary), spool.finish())
	}
	for _, remark := range summary.Remarks {
		o.remark("%s", remark)
	}
	if err == nil && summary.Damage != nil {
		var unproven i18n.Text
		unproven, err = summary.Damage.Accept(o.AllowDamage, o.Remark)
		s.info.setUnproven(unproven)
	}
	if err != nil {
		spool.Close()
		return err
	}
	s.records, s.info.Revision = spool, summary.Revision
	return nil
}
