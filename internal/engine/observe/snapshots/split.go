package snapshots

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// firstPiece matches the suffix that split(1) and 7-Zip give the first piece of a file.
var firstPiece = regexp.MustCompile(`(aa+|00+|0+1)$`)

// gatherPieces merges the pieces of a split snapshot into one entry. It drops them if the complete
// file is in the same directory.
func gatherPieces(ctx context.Context, files []snapshotFile) []snapshotFile {
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.path] = f.size
	}
	dropped := map[string]bool{}
	for i, f := range files {
		if dropped[f.path] || !firstPiece.MatchString(f.path) {
			continue
		}
		pieces, total := piecesFrom(f.path, sizes)
		if len(pieces) < 2 {
			continue
		}
		isSplit, _ := withFileTimeout(ctx, func() bool { return isSplitFile(pieces) })
		if !isSplit {
			continue
		}
		for _, p := range pieces[1:] {
			dropped[p] = true
		}
		files[i].pieces, files[i].size = pieces, total
		dropped[f.path], _ = withFileTimeout(ctx, func() bool { // drop the first piece too if the joined file exists
			return slices.ContainsFunc(joinedNames(f.path), func(name string) bool {
				return sizes[name] == total && bytes.Equal(headOf(name), headOf(pieces...))
			})
		})
	}
	return slices.DeleteFunc(files, func(f snapshotFile) bool { return dropped[f.path] })
}

// piecesFrom returns the consecutively named files starting at first, as long as their sizes fit a
// split file: all equal, except that the last may be smaller.
func piecesFrom(first string, sizes map[string]int64) (pieces []string, total int64) {
	for name := first; sizes[name] > 0 && sizes[name] <= sizes[first]; name = nextName(name) {
		pieces, total = append(pieces, name), total+sizes[name]
		if sizes[name] < sizes[first] {
			break
		}
	}
	return pieces, total
}

// nextName increments the letters or digits at the end of a name.
func nextName(name string) string {
	b := []byte(name)
	for i := len(b) - 1; i >= 0; i-- {
		switch b[i] {
		case 'z':
			b[i] = 'a'
		case '9':
			b[i] = '0'
		default:
			b[i]++
			return string(b)
		}
	}
	return ""
}

// isSplitFile distinguishes the pieces of one file from numbered complete files. Only the first piece
// has a file header, and it is that of a db or of an archive that may contain one.
func isSplitFile(pieces []string) bool {
	hasHeader := func(paths ...string) (db, isArchive bool) {
		head := headOf(paths...)
		_, db = datadir.LastCommitID(head)
		return db, archive.Kind(head) != ""
	}
	db, isArchive := hasHeader(pieces...)
	nextDB, nextIsArchive := hasHeader(pieces[1])
	return (db || isArchive && !nameSuggestsOtherContent(pieces[0])) && !nextDB && !nextIsArchive
}

// joinedNames returns the likely name of the original file, and an alternative in case it is taken.
func joinedNames(first string) []string {
	dir, name := filepath.Split(firstPiece.ReplaceAllString(first, ""))
	const separators = "-_."
	name = strings.TrimRight(strings.TrimSuffix(strings.TrimRight(name, separators), "part"), separators)
	if name == "" {
		name = "snapshot"
	}
	return []string{dir + name, dir + "joined-" + name}
}

// splitFacts returns the facts of a split snapshot, which counts as unread until it is joined.
func (f snapshotFile) splitFacts() cluster.SnapshotFacts {
	names := joinedNames(f.path)
	if _, err := os.Lstat(names[0]); err == nil {
		names = names[1:]
	}
	var quoted []string
	for _, p := range f.pieces {
		quoted = append(quoted, cmdline.QuoteShell("./"+filepath.Base(p)))
	}
	whole := cmdline.QuoteShell("./" + filepath.Base(names[0]))
	return cluster.SnapshotFacts{Path: f.path, Size: f.size, Modified: f.modified, Packed: cluster.PackedSplit,
		DB: cluster.Unknown[cluster.DB]("it is split into %d {piece|pieces}", len(f.pieces)),
		Unpack: "(cd " + cmdline.QuoteShell(filepath.Dir(f.path)) + " && cat " + strings.Join(quoted, " ") + " >" + whole +
			" && touch -r " + quoted[0] + " " + whole + ")"}
}
