package observe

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

// firstPiece is how split(1) and 7-Zip end the name of a first piece.
var firstPiece = regexp.MustCompile(`(aa+|00+|0+1)$`)

// gatherPieces makes one of the files into which a snapshot was split, and none where the
// whole lies beside them.
func gatherPieces(ctx context.Context, files []shelved) []shelved {
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.path] = f.size
	}
	taken := map[string]bool{}
	for i, f := range files {
		if taken[f.path] || !firstPiece.MatchString(f.path) {
			continue
		}
		pieces, total := piecesFrom(f.path, sizes)
		if len(pieces) < 2 {
			continue
		}
		if cut, _ := patiently(ctx, func() (bool, bool) { return cutApart(pieces), true }); !cut {
			continue
		}
		for _, p := range pieces[1:] {
			taken[p] = true
		}
		files[i].pieces, files[i].size = pieces, total
		taken[f.path], _ = patiently(ctx, func() (bool, bool) {
			return slices.ContainsFunc(wholeNames(f.path), func(name string) bool {
				return sizes[name] == total && bytes.Equal(headOf(name), headOf(pieces...))
			}), true
		})
	}
	return slices.DeleteFunc(files, func(f shelved) bool { return taken[f.path] })
}

// piecesFrom are the files whose names count on from the first, as long as their sizes are
// those of pieces: all alike, and the last no larger.
func piecesFrom(first string, sizes map[string]int64) (pieces []string, total int64) {
	for name := first; sizes[name] > 0 && sizes[name] <= sizes[first]; name = nextName(name) {
		pieces, total = append(pieces, name), total+sizes[name]
		if sizes[name] < sizes[first] {
			break
		}
	}
	return pieces, total
}

// nextName counts the letters or digits at the end of a name one up.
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

// cutApart tells pieces from whole files with numbers: only the first has a beginning, and it
// is that of a db, or of something packed that may hold one.
func cutApart(pieces []string) bool {
	begins := func(paths ...string) (db, other bool) {
		head := headOf(paths...)
		_, db = datadir.Commit(head)
		return db, archive.Kind(head) != ""
	}
	db, other := begins(pieces...)
	nextDB, nextOther := begins(pieces[1])
	return (db || other && !tellsOther(pieces[0])) && !nextDB && !nextOther
}

// wholeNames are the name that the pieces were cut from, and one for where that is taken.
func wholeNames(first string) []string {
	dir, name := filepath.Split(firstPiece.ReplaceAllString(first, ""))
	const joints = "-_."
	name = strings.TrimRight(strings.TrimSuffix(strings.TrimRight(name, joints), "part"), joints)
	if name == "" {
		name = "snapshot"
	}
	return []string{dir + name, dir + "joined-" + name}
}

// split are the facts of a snapshot in pieces: it is as good as unread until they are joined.
func (f shelved) split() cluster.SnapshotFacts {
	names := wholeNames(f.path)
	if _, err := os.Lstat(names[0]); err == nil {
		names = names[1:]
	}
	var quoted []string
	for _, p := range f.pieces {
		quoted = append(quoted, cmdline.QuoteShell("./"+filepath.Base(p)))
	}
	whole := cmdline.QuoteShell("./" + filepath.Base(names[0]))
	return cluster.SnapshotFacts{Path: f.path, Size: f.size, Modified: f.modified, Packed: cluster.PackedSplit,
		DB: cluster.Unknown[cluster.DB]("it is split into %d pieces", len(f.pieces)),
		Unpack: "(cd " + cmdline.QuoteShell(filepath.Dir(f.path)) + " && cat " + strings.Join(quoted, " ") + " >" + whole +
			" && touch -r " + quoted[0] + " " + whole + ")"}
}
