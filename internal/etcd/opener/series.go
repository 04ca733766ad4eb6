package opener

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// oneRun is the longest that a backup job, or a copy of the directory, is assumed to take.
const oneRun = time.Hour

var (
	// otherContentName matches the names of logs and documents, which may be rotated and compressed.
	otherContentName = regexp.MustCompile(`\.(log|out|err|txt|json|ya?ml|sql|csv)([-.][^/]*)?$`)
	// firstPartName matches the suffixes that split(1) and 7-Zip give the first part of a file.
	firstPartName = regexp.MustCompile(`(aa|(\.|part[-_]?)0*[01])$`)
	digits        = regexp.MustCompile(`\d+`)
)

// seriesOf returns what the names of one job's backups have in common.
func seriesOf(path string) string {
	return digits.ReplaceAllString(strings.TrimSuffix(archive.TrimSuffixes(path), ".db"), "0")
}

// noteFailedBackups records the files of a directory that have no snapshot, although they continue the series
// of the chosen one.
func (s *search) noteFailedBackups(entries []dirEntry) {
	if s.best == nil {
		return
	}
	for _, e := range entries {
		if !e.saved.After(s.best.entry.saved) || seriesOf(e.path) != seriesOf(s.best.entry.path) || s.isAccountedFor(e) {
			continue
		}
		s.current = e
		s.skip(e.path, errFailedBackup)
	}
}

// isAccountedFor reports whether an entry has a snapshot, may have one, or belongs to the chosen one, as
// etcd.tar.gz with the certificates belongs to etcd.db.
func (s *search) isAccountedFor(e dirEntry) bool {
	stem := func(e dirEntry) string { return strings.TrimSuffix(archive.TrimSuffixes(e.path), ".db") }
	return stem(e) == stem(s.best.entry) || slices.Contains(s.notExtracted, e) ||
		slices.ContainsFunc(s.found, func(c *candidate) bool { return c.entry == e }) ||
		slices.ContainsFunc(s.skipped, func(f skippedFile) bool { return f.in == e && !f.hasNoSnapshot() })
}

// damagedOthers lists the damaged files that may be a newer backup than the chosen one.
func (s *search) damagedOthers() (all []cluster.Damage) {
	for _, c := range s.found {
		isLeftover := s.predatesBest(c.entry) && c.data.Revision <= s.best.data.Revision
		if c != s.best && c.grade == unusable && !c.inUse && !isLeftover {
			all = append(all, cluster.NewDamage(cluster.DamageDB, c.Name, -1, c.flaw))
		}
	}
	for _, f := range s.skipped {
		isOtherContent := otherContentName.MatchString(f.name) && !isNamedLikeDB(f.name)
		if f.isDamaged() && !isOtherContent && !s.predatesBest(f.in) {
			all = append(all, cluster.NewDamage(cluster.DamageDB, f.name, -1, i18n.ErrorText(f.why)))
		}
	}
	return all
}

// predatesBest reports whether an entry of a directory is from an earlier run of the backup job than the chosen one.
// Its name may have been misread, so its file must not be much newer either.
func (s *search) predatesBest(e dirEntry) bool {
	best := s.best.entry
	return s.isDirectory && e.path != "" && best.saved.Sub(e.saved) > time.Minute && e.modified.Sub(best.modified) <= oneRun
}

// isFirstPart reports whether a file is incomplete, and the file with the next name continues it.
func (s *search) isFirstPart(ctx context.Context, path string) bool {
	if !firstPartName.MatchString(path) {
		return false
	}
	next := path[:len(path)-1] + string(rune(path[len(path)-1]+1))
	if info, err := os.Stat(next); err != nil || !info.Mode().IsRegular() {
		return false
	}
	if head, err := readHead(next); err != nil || archive.IsText(head) || isDB(head) || archive.Kind(head) != "" {
		return false
	}
	alone := newSearch(path, Options{Scratch: s.options.Scratch, ForRecovery: s.options.ForRecovery})
	defer alone.scratch.close()
	return alone.addNamedFile(ctx, time.Time{}) == nil && (alone.best == nil || alone.best.verify(ctx) == unusable)
}
