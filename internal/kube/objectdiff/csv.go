package objectdiff

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// CSV writes changes as RFC 4180 CSV in UTF-8, with a header row. Use NewCSV to create one.
type CSV struct {
	w             *csv.Writer
	headerWritten bool
}

// NewCSV returns a CSV that writes to w.
func NewCSV(w io.Writer) *CSV { return &CSV{w: csv.NewWriter(w)} }

// Change writes one row.
func (t *CSV) Change(c Change) error {
	if err := t.writeHeaderOnce(); err != nil {
		return err
	}
	before, after := versionOrZero(c.A), versionOrZero(c.B)
	newest := c.newest()
	line := []string{
		string(c.Kind), c.Resource, c.Namespace, c.Name, newest.Kind, formatTime(newest.Created), formatTime(newest.Written), strconv.FormatBool(c.SameSpec), strconv.FormatBool(c.Routine),
		strings.Join(before.Images, " "), strings.Join(after.Images, " "), formatRevision(before), formatRevision(after), newest.Encrypted, newest.Unreadable, c.Key,
	}
	for i := range line {
		line[i] = escapeFormula(cluster.PrintableLine(line[i]))
	}
	return t.w.Write(line)
}

func (t *CSV) writeHeaderOnce() error {
	if t.headerWritten {
		return nil
	}
	t.headerWritten = true
	return t.w.Write([]string{
		"change", "resource", "namespace", "name", "kind", "created", "written", "same_spec", "routine",
		"images_a", "images_b", "revision_a", "revision_b", "encrypted", "unreadable", "key",
	})
}

// Summary finishes the output. It omits the counts, so that every row is an object.
func (t *CSV) Summary(Summary) error {
	if err := t.writeHeaderOnce(); err != nil {
		return err
	}
	t.w.Flush()
	return t.w.Error()
}

// Counts writes only the number of changed objects per resource, as CSV.
type Counts struct{ w io.Writer }

// NewCounts returns a Counts that writes to w.
func NewCounts(w io.Writer) Counts { return Counts{w} }

// Change does nothing, because the summary has the counts.
func (Counts) Change(Change) error { return nil }

// Summary writes the table.
func (t Counts) Summary(s Summary) error {
	lines := [][]string{{"resource", "created", "changed", "deleted"}}
	for _, n := range s.Resources {
		line := []string{escapeFormula(cluster.PrintableLine(n.Resource))}
		for _, count := range []int64{n.Created, n.Changed, n.Deleted} {
			line = append(line, strconv.FormatInt(count, 10))
		}
		lines = append(lines, line)
	}
	return csv.NewWriter(t.w).WriteAll(lines)
}

func versionOrZero(v *Version) Version {
	if v == nil {
		return Version{}
	}
	return *v
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339)
}

func formatRevision(v Version) string {
	if v.ModRevision == 0 {
		return ""
	}
	return strconv.FormatInt(v.ModRevision, 10)
}

// escapeFormula prevents a spreadsheet from evaluating text as a formula, by inserting an
// apostrophe. In locales whose list separator is a semicolon a cell may be split there, so it also
// escapes text after a semicolon.
func escapeFormula(s string) string {
	var b strings.Builder
	atCellStart := true
	for _, r := range s {
		if atCellStart && strings.ContainsRune("=+-@\t\r", r) {
			b.WriteByte('\'')
		}
		b.WriteRune(r)
		atCellStart = r == ';'
	}
	return b.String()
}
