package objectdiff

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Text writes a comparison in human-readable form, streaming the changes. Use NewText to create one.
type Text struct {
	w        io.Writer
	lang     i18n.Language
	resource string
	begun    bool
}

// NewText returns a Text that writes to w in English.
func NewText(w io.Writer) *Text { return &Text{w: w, lang: i18n.English} }

// In sets the output language and returns t.
func (t *Text) In(lang i18n.Language) *Text {
	t.lang = lang
	return t
}

// Change writes one line, preceded by a heading if it is the first change of its resource.
func (t *Text) Change(c Change) error {
	resource := cmp.Or(c.Resource, Other)
	if !t.begun || resource != t.resource {
		t.begun, t.resource = true, resource
		if _, err := fmt.Fprintf(t.w, "%s\n", cluster.PrintableLine(resource)); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(t.w, "  %s %-48s %s\n", changeSymbol(c.Kind), c.label(), cluster.PrintableLine(c.detail().In(t.lang)))
	return err
}

func changeSymbol(k Kind) string {
	switch k {
	case Created:
		return "+"
	case Deleted:
		return "-"
	}
	return "~"
}

// label returns the object's name within its resource.
func (c Change) label() string {
	switch {
	case c.Resource == "":
		return cluster.PrintableKey(c.Key)
	case c.Namespace == "":
		return cluster.PrintableKey(c.Name)
	}
	return cluster.PrintableKey(c.Namespace + "/" + c.Name)
}

// detail describes the revisions, times and images of a change.
func (c Change) detail() i18n.Text {
	var parts []i18n.Text
	switch {
	case c.newest().ModRevision == 0: // the source is not etcd, so it has no revisions
		if c.Kind == Changed && c.A.UID != c.B.UID {
			parts = append(parts, i18n.Textf("recreated"))
		}
	case c.A == nil:
		parts = append(parts, i18n.Textf("revision %d", c.B.ModRevision))
	case c.B == nil:
		parts = append(parts, i18n.Textf("revision %d", c.A.ModRevision))
	default:
		parts = append(parts, i18n.Textf("revision %d -> %d", c.A.ModRevision, c.B.ModRevision))
		if c.A.CreateRevision != c.B.CreateRevision {
			parts = append(parts, i18n.Textf("recreated"))
		}
		if c.A.Lease != c.B.Lease {
			parts = append(parts, i18n.Textf("lease changed"))
		}
	}
	v := c.newest()
	switch {
	case v.Unreadable != "":
		parts = append(parts, i18n.Textf("unreadable"))
	case v.Encrypted != "":
		parts = append(parts, i18n.Textf("encrypted (%s)", v.Encrypted))
	case !v.Created.IsZero():
		parts = append(parts, i18n.Textf("created %s", v.Created.Format(time.RFC3339)))
	}
	if v.Written.After(v.Created) {
		parts = append(parts, i18n.Textf("written %s", v.Written.Format(time.RFC3339)))
	}
	if c.SameSpec {
		parts = append(parts, i18n.Textf("spec unchanged"))
	}
	if images := c.images(); !images.IsZero() {
		parts = append(parts, images)
	}
	return i18n.Join(parts, ", ")
}

// newest returns the state in B, or in A if the key was deleted.
func (c Change) newest() *Version {
	if c.B != nil {
		return c.B
	}
	return c.A
}

// images describes the container images, showing both sides if they differ.
func (c Change) images() i18n.Text {
	list := func(v *Version) i18n.Text {
		if len(v.Images) == 0 {
			return i18n.Textf("none")
		}
		return i18n.Verbatim(strings.Join(v.Images, " "))
	}
	newest := c.newest()
	switch {
	case c.A != nil && c.B != nil && !slices.Equal(c.A.Images, c.B.Images):
		return i18n.Textf("images %s -> %s", list(c.A), list(c.B))
	case len(newest.Images) > 0:
		return i18n.Textf("images %s", list(newest))
	}
	return i18n.Text{}
}

// label returns the side's path, and its revision if it has one.
func (s Side) label() i18n.Text {
	if s.Revision == 0 {
		return i18n.Verbatim(cluster.PrintableLine(s.Path))
	}
	return i18n.Textf("%s at revision %d", cluster.PrintableLine(s.Path), s.Revision)
}

// Summary writes the counts.
func (t *Text) Summary(s Summary) error {
	var b strings.Builder
	line := func(text i18n.Text) { b.WriteString(text.In(t.lang) + "\n") }
	line(i18n.Textf("A: %s, %d {key|keys}", s.A.label(), s.KeysA))
	line(i18n.Textf("B: %s, %d {key|keys}", s.B.label(), s.KeysB))
	if len(s.Resources) > 0 {
		b.WriteString("\n")
		line(i18n.Textf("  RESOURCE                                       CREATED   CHANGED   DELETED"))
		for _, n := range s.Resources {
			fmt.Fprintf(&b, "  %-44s %9d %9d %9d\n", cluster.PrintableLine(n.Resource), n.Created, n.Changed, n.Deleted)
		}
	}
	b.WriteString("\n")
	if s.Rewritten > 0 {
		line(i18n.Textf("From A to B: %d {key|keys} created, %d deleted, %d changed, %d unchanged (%d of them rewritten with the same value).",
			s.Created, s.Deleted, s.Changed, s.Same, s.Rewritten))
	} else {
		line(i18n.Textf("From A to B: %d {key|keys} created, %d deleted, %d changed, %d unchanged.", s.Created, s.Deleted, s.Changed, s.Same))
	}
	if s.Routine > 0 {
		line(i18n.Textf("%d of the changes are routine: Kubernetes will make them again on its own.", s.Routine))
	}
	_, err := io.WriteString(t.w, b.String())
	return err
}
