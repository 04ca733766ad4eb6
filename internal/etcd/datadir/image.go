package datadir

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// sourceFingerprint hashes the paths, sizes and modification times of a source's files, so that any
// write to them changes the result.
func sourceFingerprint(src cluster.MemberFiles) (string, error) {
	h := sha256.New()
	hashFileInfo := func(path string) error {
		info, err := os.Stat(path)
		if err == nil {
			fmt.Fprintf(h, "%q %d %d\n", path, info.Size(), info.ModTime().UnixNano())
		}
		return err
	}
	if err := hashFileInfo(src.DB); err != nil && (src.WALDir == "" || !errors.Is(err, fs.ErrNotExist)) {
		return "", err
	}
	if src.WALDir != "" {
		names, err := wal.SegmentNames(src.WALDir)
		if err != nil {
			return "", i18n.Errorf("read the WAL: %w", err)
		}
		for _, n := range names {
			if err := hashFileInfo(filepath.Join(src.WALDir, n.Name)); err != nil {
				return "", err
			}
		}
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// loadExistingImage reports whether the image out exists. If so, it reads out.json into report, and
// fails unless sameSource returns true and the image has the checksum *wantSum, a field of report.
func loadExistingImage(ctx context.Context, out string, report any, sameSource func() bool, wantSum *string) (bool, error) {
	if _, err := os.Stat(out); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	b, err := os.ReadFile(out + ".json")
	if err == nil {
		err = json.Unmarshal(b, report)
	}
	if err != nil || !sameSource() {
		return false, i18n.Errorf("%s already exists and was not created from this source: choose another name", out)
	}
	sum, trailer, err := hashFile(ctx, out)
	if err != nil {
		return false, err
	}
	if sum != *wantSum || trailer != cluster.TrailerGood {
		return false, i18n.Errorf("%s already exists but does not match its report: choose another name", out)
	}
	return true, nil
}

// finalizeImage turns a db into a snapshot file. It verifies every page and record in one pass, and
// appends the SHA-256 of the pages, as etcd's Snapshot call does
// (server/etcdserver/api/v3rpc/maintenance.go). It syncs the file and describes it in report.
func finalizeImage(ctx context.Context, part string, report *Report, meter *progressMeter) error {
	dbFile, err := bolt.Open(part)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	facts, err := dbFacts(ctx, dbFile)
	if err != nil {
		return i18n.Errorf("the new snapshot failed verification: %w", err)
	}
	scan := fileScan{path: part, bodySize: dbFile.Size, hash: true, addsTrailer: true, onProgress: meter.addInt}
	var db examinedDB
	var damage []cluster.Damage
	dir := filepath.Dir(part)
	index := newLiveIndex(dbFile, facts.Revision, dir)
	defer index.close()
	scanErr, err := walkDuringScan(ctx, dbFile, &scan, func(ctx context.Context) (err error) {
		db, damage, err = examine(ctx, dbFile, part, checkOptions{onRecord: index.visitor(false), spillDir: dir})
		if err != nil || len(damage) > 0 {
			return err
		}
		if err := index.finish(ctx); err != nil {
			return err
		}
		index.buckets = db.checked.buckets
		report.Content, err = index.content(ctx, facts.Revision, nil)
		return err
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := errors.Join(scanErr, err); err != nil {
		return i18n.Errorf("the new snapshot failed verification: %w", err)
	}
	if len(damage) > 0 {
		return i18n.Errorf("the new snapshot failed verification with %s, the first at byte %d (%s): the disk is losing writes, or this is a bug in Salvor; the source is unchanged, so try another disk, or another member's db and WAL", defectCount(len(damage)), damage[0].Offset, damage[0].WhatText)
	}
	report.Revision, report.Keys = facts.Revision, db.keys
	meter.add(meter.total)
	return report.seal(scan)
}

// seal appends the trailer that a scan has computed to its file, and records the file's size and checksums.
func (r *Report) seal(scan fileScan) error {
	r.SHA256, r.CRC, r.Bytes = scan.sum, scan.crc, scan.bodySize+trailerSize
	return addTrailer(scan.path, scan.bodySize, scan.bodySum)
}

// addTrailer writes sum at offset at, after the last page, and syncs the file.
func addTrailer(path string, at int64, sum []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(sum, at)
	return errors.Join(err, f.Sync(), f.Close())
}

// draftOf returns the name from which the work files for the image out are derived. It is in a temporary
// directory next to out.
func draftOf(out string) (draft string, remove func() error, err error) {
	dir, remove, err := durable.MakeTempDir(filepath.Dir(out), ".salvor-image-")
	return filepath.Join(dir, "image"), remove, err
}

// publish writes the report to out.json and then renames draft.part to out.
func publish(draft, out string, r any) error {
	if err := writeJSON(out+".json", r); err != nil {
		return err
	}
	if err := os.Rename(draft+".part", out); err != nil {
		return err
	}
	return syncPath(filepath.Dir(out))
}

// writeJSON writes v to a file atomically and syncs it. Unlike durable.WriteFile, it uses a fixed
// temporary name, so that repeating an interrupted operation leaves nothing behind.
func writeJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(b, '\n'))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(path+".part", path); err != nil {
		return err
	}
	return syncPath(filepath.Dir(path))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
