package datadir

import (
	"context"
	"errors"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// VerifyTrailer returns the state of a file's checksum. It reads the whole file only if that has one.
//
// Unlike etcdutl, it also finds the checksum of a snapshot that has lost or gained a few bytes at its end.
// A file that ends before its last page has no checksum, and cannot be opened as a db.
func VerifyTrailer(ctx context.Context, path string) (cluster.Trailer, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	extra := info.Size() % trailerBoundary
	body := info.Size() - extra
	if extra == 0 || body == 0 || !info.Mode().IsRegular() {
		return cluster.TrailerMissing, nil
	}
	dbFile, err := bolt.Open(path)
	endsAfterPages := err == nil && dbFile.Meta.Bytes() == body
	if err == nil {
		dbFile.Close()
	}
	_, truncated := errors.AsType[*bolt.TruncatedError](err)
	if _, notDB := errors.AsType[*bolt.NotDBError](err); truncated || notDB || extra != trailerSize && !endsAfterPages {
		return cluster.TrailerMissing, nil
	}
	scan := fileScan{path: path, bodySize: body, hash: true}
	if err := scan.run(ctx); err != nil {
		return "", err
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	stored := make([]byte, min(extra, trailerSize))
	if _, err := f.ReadAt(stored, body); err != nil {
		return "", err
	}
	if string(stored) != string(scan.bodySum) {
		return cluster.TrailerWrong, nil
	}
	return cluster.TrailerGood, nil
}
