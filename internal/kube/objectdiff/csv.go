package objectdiff

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// CSV writes the changes as a table for spreadsheets (RFC 4180, UTF-8, a line of names
// first). The zero value is not usable; call NewCSV.
type CSV struct {
	w     *csv.Writer
	begun bool
}

// NewCSV makes a writer to w.
func NewCSV(w io.Writer) *CSV { return &CSV{w: csv.NewWriter(w)} }

// Change writes one line.
func (t *CSV) Change(c Change) error {
	if err := t.open(); err != nil {
		return err
	}
	before, after := given(c.A), given(c.B)
	newest := c.newest()
	line := []string{
		string(c.Kind), c.Resource, c.Namespace, c.Name, newest.Kind, moment(newest.Created), moment(newest.Written), strconv.FormatBool(c.SameSpec), strconv.FormatBool(c.Routine),
		strings.Join(before.Images, " "), strings.Join(after.Images, " "), revision(before), revision(after), newest.Encrypted, newest.Unreadable, c.Key,
	}
	for i := range line {
		line[i] = inert(cluster.PrintableLine(line[i]))
	}
	return t.w.Write(line)
}

func (t *CSV) open() error {
	if t.begun {
		return nil
	}
	t.begun = true
	return t.w.Write([]string{
		"change", "resource", "namespace", "name", "kind", "created", "written", "same_spec", "routine",
		"images_a", "images_b", "revision_a", "revision_b", "encrypted", "unreadable", "key",
	})
}

// Summary ends the table. The counts are left out: each line of a table is an object.
func (t *CSV) Summary(Summary) error {
	if err := t.open(); err != nil {
		return err
	}
	t.w.Flush()
	return t.w.Error()
}

// Counts writes only how many objects of each resource differ, as a table for
// spreadsheets.
type Counts struct{ w io.Writer }

// NewCounts makes a writer to w.
func NewCounts(w io.Writer) Counts { return Counts{w} }

// Change passes over a change: the summary has counted it.
func (Counts) Change(Change) error { return nil }

// Summary writes the table.
func (t Counts) Summary(s Summary) error {
	lines := [][]string{{"resource", "created", "changed", "deleted"}}
	for _, n := range s.Resources {
		line := []string{inert(cluster.PrintableLine(n.Resource))}
		for _, count := range []int64{n.Created, n.Changed, n.Deleted} {
			line = append(line, strconv.FormatInt(count, 10))
		}
		lines = append(lines, line)
	}
	return csv.NewWriter(t.w).WriteAll(lines)
}

func given(v *Version) Version {
	if v == nil {
		return Version{}
	}
	return *v
}

func moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339)
}

func revision(v Version) string {
	if v.ModRevision == 0 {
		return ""
	}
	return strconv.FormatInt(v.ModRevision, 10)
}

// inert keeps a spreadsheet from taking text for a formula, by an apostrophe before what
// would begin one. Where the list separator is a semicolon, a cell may be torn there, so
// what follows one counts as a beginning too.
func inert(s string) string {
	var b strings.Builder
	begins := true
	for _, r := range s {
		if begins && strings.ContainsRune("=+-@\t\r", r) {
			b.WriteByte('\'')
		}
		b.WriteRune(r)
		begins = r == ';'
	}
	return b.String()
}
