package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ReceiveSnapshot writes a stream to a new file, and verifies its size, checksum and trailer on the way.
func ReceiveSnapshot(ctx context.Context, stream SnapshotStream, path string, progress func(done, total int64)) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	scan, meter := newHashScan(stream.Name, stream.Size), &progressMeter{total: stream.Size, report: progress}
	scan.copyTo, scan.copyBytes, scan.onProgress = &durable.WritebackWriter{File: f}, stream.Size, meter.addInt
	if err := errors.Join((&restorer{stream: &stream}).copyStream(ctx, &scan), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	checksum.Save(path, checksum.Sums{SHA256: scan.sum, CRC: scan.crc})
	return nil
}

// ReplayInPlace is like [Salvage], but turns src.DB itself into the result. After an error that file is unusable,
// so it must be a copy. The result is not inspected, so the report has no keys or content: [VerifyReceived]
// does that, as for any snapshot that arrives on a host.
func ReplayInPlace(ctx context.Context, src cluster.MemberFiles) (Report, error) {
	return runOperation(i18n.Textf("salvage %s", src.DB), nil, func(progress func(done, total int64)) (Report, error) {
		r, meter := Report{Image: src.DB}, &progressMeter{report: progress}
		if err := replayTo(ctx, src, src.DB, &r, meter); err != nil {
			return r, err
		}
		db, err := ReadMetadata(ctx, src.DB)
		if err != nil {
			return r, err
		}
		r.Revision = db.Revision
		scan := fileScan{path: src.DB, bodySize: db.Size, hash: true, addsTrailer: true}
		if err := scan.run(ctx); err != nil {
			return r, err
		}
		if err := r.seal(scan); err != nil {
			return r, err
		}
		checksum.Save(src.DB, checksum.Sums{SHA256: r.SHA256, CRC: r.CRC})
		return r, nil
	})
}

// replayTo checks a db, and writes it to out together with the rest of its WAL. out may be that db.
func replayTo(ctx context.Context, src cluster.MemberFiles, out string, r *Report, meter *progressMeter) error {
	dbFile, err := openStopped(src.DB)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	tail, err := tailOf(ctx, src, dbFile)
	if err != nil {
		return err
	}
	need := 3*tail.bytes + walBytes
	if out != src.DB {
		need += dbFile.Meta.Bytes()
	}
	if err := durable.CheckFreeSpace(filepath.Dir(out), need); err != nil {
		return err
	}
	tail.deferCompaction, meter.total = true, dbFile.Size+tail.bytes
	return rebuildDB(ctx, src.DB, dbFile, out, tail, r, meter)
}
