package needs

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
)

// wantedSource returns the named source, or else the recommended one. The candidate is zero if the
// diagnosis does not list it.
func (s State) wantedSource() (cluster.Source, selection.Candidate) {
	if s.Source.Kind == "" {
		c, _ := s.Diagnosis.Chosen()
		// Only a fetched backup can be compared with its rivals. One that was left behind is known to differ.
		isWorthFetching := c.Kind == selection.FromVault && !selection.IsLeftBehind(s.Facts, c)
		if c.NeedsName && !isWorthFetching {
			c = selection.Candidate{}
		}
		return cluster.ParseSource(c.ID), c
	}
	c, _ := selection.First(s.Diagnosis.Candidates, func(c selection.Candidate) bool { return c.ID == s.Source.String() })
	return s.Source, c
}

// keepsData reports whether no source will be restored.
func (s State) keepsData() bool { return !s.Rewind && s.Diagnosis.Scenario == diagnose.Healthy }

// sourceOnHost returns what it takes for a host to check the source like any snapshot.
func (s State) sourceOnHost() Need {
	source, c := s.wantedSource()
	elsewhere := source.Kind == cluster.SourceVault || source.Kind == cluster.SourceFile
	switch {
	case s.keepsData() && elsewhere:
		return Need{SourceExists, source}
	case s.keepsData():
		return Need{}
	case elsewhere:
		return Need{Copy, source}
	case source.Kind == cluster.SourceSnapshot && c.ID == "" && !uploaded.IsURL(source.Name):
		return Need{Read, source}
	}
	return Need{}
}

// plainSource asks for the snapshot that the source is based on, unless that is known to be a plain file.
func (s State) plainSource() Need {
	source, c := s.wantedSource()
	if c.Base != nil {
		source = cluster.Source{Kind: cluster.SourceSnapshot, Host: c.Base.Host, Name: c.Base.Path}
	}
	if s.keepsData() || source.Kind != cluster.SourceSnapshot {
		return Need{}
	}
	host, _ := s.Facts.Host(source.Host)
	isPlain := slices.ContainsFunc(host.Snapshots, func(f cluster.SnapshotFacts) bool {
		isCopiedDB := f.Trailer == cluster.TrailerMissing && c.Integrity != selection.Unusable
		isSnapshot := f.Packed == "" && f.Trailer != "" && !isCopiedDB
		return f.Path == source.Name && (isSnapshot || f.Packed == cluster.PackedSplit)
	})
	if host.Reached.OK && !isPlain || uploaded.IsURL(source.Name) {
		return Need{Extract, source}
	}
	return Need{}
}

// StagingHost returns the host to which a source is copied. If the operator named no source, it
// prefers the host with the most advanced WAL that lacks a db: that WAL can be replayed onto the
// backup only there. Otherwise it is the first member's host that was reached.
func (s State) StagingHost() (cluster.Host, bool) {
	cfg := s.Facts.Config
	if host, ok := cfg.Host(diagnose.HostOfLogWithoutDB(s.Facts)); ok && s.Source.Kind == "" {
		return host, true
	}
	for _, m := range cfg.Members {
		if h, ok := s.Facts.Host(m.Host); ok && h.Reached.OK {
			return cfg.Host(m.Host)
		}
	}
	return cluster.Host{}, false
}
