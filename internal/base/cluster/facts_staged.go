package cluster

import (
	"slices"
	"time"
)

// SnapshotOrigin records where a case got a snapshot file from.
type SnapshotOrigin struct {
	// Source is what the file was made from: a backup, a recovery point or another file.
	Source string `json:"source"`
	// At is when the data was saved. It is absent if unknown.
	At time.Time `json:"at,omitzero"`
	// Replayed is true if the file is a backup with the shipped log replayed on it.
	Replayed bool `json:"replayed,omitempty"`
	// UntrustedSigner is the key that signed the backup, if only the vault itself vouches for that key.
	UntrustedSigner string `json:"untrustedSigner,omitempty"`
}

// StagedFile is a snapshot file that one case reads in addition to those in salvor.yaml.
type StagedFile struct {
	Host, Path string
	Origin     SnapshotOrigin
}

// Source returns the file's name as a source.
func (s StagedFile) Source() Source { return Source{Kind: SourceSnapshot, Host: s.Host, Name: s.Path} }

// WithStaged returns a copy of the configuration whose snapshot locations include the files.
func (c Config) WithStaged(files []StagedFile) Config {
	for _, s := range files {
		if place := (SnapshotPlace{Host: s.Host, Path: s.Path}); !slices.Contains(c.Snapshots, place) {
			c.Snapshots = append(slices.Clip(c.Snapshots), place)
		}
	}
	return c
}

// StagedFiles returns the snapshots that have an origin.
func (f Facts) StagedFiles() (files []StagedFile) {
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			if s.Origin.Source != "" {
				files = append(files, StagedFile{h.Name, s.Path, s.Origin})
			}
		}
	}
	return files
}

// SetOrigins records the origins of those files that were observed. The hosts do not know them.
func (f *Facts) SetOrigins(files []StagedFile) {
	for _, file := range files {
		h, _ := f.Host(file.Host)
		for i, s := range h.Snapshots {
			if s.Path == file.Path {
				h.Snapshots[i].Origin = file.Origin
			}
		}
	}
}

// replayedName is the layout of the name of a snapshot that was replayed from the vault.
const replayedName = "replayed-20060102T150405Z.db"

// ReplayedName returns the file name for a snapshot that was replayed to the given point in time.
func ReplayedName(at time.Time) string { return at.UTC().Format(replayedName) }
