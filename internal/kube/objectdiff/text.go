package objectdiff

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Text writes a comparison for people, change by change as they come. The zero
// value is not usable; call NewText.
type Text struct {
	w        io.Writer
	resource string
	begun    bool
}

// NewText makes a writer to w.
func NewText(w io.Writer) *Text { return &Text{w: w} }

// Change writes one line, and a heading before the first of a resource.
func (t *Text) Change(c Change) error {
	resource := c.Resource
	if resource == "" {
		resource = Other
	}
	if !t.begun || resource != t.resource {
		t.begun, t.resource = true, resource
		if _, err := fmt.Fprintf(t.w, "%s\n", cluster.PrintableLine(resource)); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(t.w, "  %s %-48s %s\n", sign(c.Kind), c.label(), cluster.PrintableLine(c.detail()))
	return err
}

func sign(k Kind) string {
	switch k {
	case Created:
		return "+"
	case Deleted:
		return "-"
	}
	return "~"
}

// label names the object within its resource.
func (c Change) label() string {
	switch {
	case c.Resource == "":
		return cluster.PrintableKey(c.Key)
	case c.Namespace == "":
		return cluster.PrintableKey(c.Name)
	}
	return cluster.PrintableKey(c.Namespace + "/" + c.Name)
}

// detail tells revisions and times.
func (c Change) detail() string {
	var parts []string
	switch {
	case c.newest().ModRevision == 0: // of a witness that is no etcd
		if c.Kind == Changed && c.A.UID != c.B.UID {
			parts = append(parts, "created anew")
		}
	case c.A == nil:
		parts = append(parts, fmt.Sprintf("revision %d", c.B.ModRevision))
	case c.B == nil:
		parts = append(parts, fmt.Sprintf("revision %d", c.A.ModRevision))
	default:
		parts = append(parts, fmt.Sprintf("revision %d -> %d", c.A.ModRevision, c.B.ModRevision))
		if c.A.CreateRevision != c.B.CreateRevision {
			parts = append(parts, "created anew")
		}
		if c.A.Lease != c.B.Lease {
			parts = append(parts, "another lease")
		}
	}
	v := c.newest()
	switch {
	case v.Unreadable != "":
		parts = append(parts, "unreadable")
	case v.Encrypted != "":
		parts = append(parts, "encrypted ("+v.Encrypted+")")
	case !v.Created.IsZero():
		parts = append(parts, "created "+v.Created.Format(time.RFC3339))
	}
	if v.Written.After(v.Created) {
		parts = append(parts, "written "+v.Written.Format(time.RFC3339))
	}
	if c.SameSpec {
		parts = append(parts, "spec as before")
	}
	if i := c.images(); i != "" {
		parts = append(parts, i)
	}
	return strings.Join(parts, ", ")
}

// newest is the object as it was last: in B, or in A if B lacks it.
func (c Change) newest() *Version {
	if c.B != nil {
		return c.B
	}
	return c.A
}

// images names the images, and both sides' where they differ.
func (c Change) images() string {
	list := func(v *Version) string {
		if len(v.Images) == 0 {
			return "none"
		}
		return strings.Join(v.Images, " ")
	}
	newest := c.newest()
	switch {
	case c.A != nil && c.B != nil && !slices.Equal(c.A.Images, c.B.Images):
		return "images " + list(c.A) + " -> " + list(c.B)
	case len(newest.Images) > 0:
		return "images " + list(newest)
	}
	return ""
}

// label names a side, with its revision if it has one.
func (s Side) label() string {
	if s.Revision == 0 {
		return cluster.PrintableLine(s.Path)
	}
	return fmt.Sprintf("%s at revision %d", cluster.PrintableLine(s.Path), s.Revision)
}

// Summary writes the counts.
func (t *Text) Summary(s Summary) error {
	var b strings.Builder
	fmt.Fprintf(&b, "A: %s, %d keys\nB: %s, %d keys\n", s.A.label(), s.KeysA, s.B.label(), s.KeysB)
	if len(s.Resources) > 0 {
		fmt.Fprintf(&b, "\n  %-44s %9s %9s %9s\n", "RESOURCE", "CREATED", "CHANGED", "DELETED")
		for _, n := range s.Resources {
			fmt.Fprintf(&b, "  %-44s %9d %9d %9d\n", cluster.PrintableLine(n.Resource), n.Created, n.Changed, n.Deleted)
		}
	}
	fmt.Fprintf(&b, "\nB has %d keys that A has not, lacks %d that A has, and differs in %d; %d are the same", s.Created, s.Deleted, s.Changed, s.Same)
	if s.Rewritten > 0 {
		fmt.Fprintf(&b, " (%d of them written again with the same value)", s.Rewritten)
	}
	b.WriteString(".\n")
	if s.Routine > 0 {
		fmt.Fprintf(&b, "%d of the changes are routine: Kubernetes makes them again by itself.\n", s.Routine)
	}
	_, err := io.WriteString(t.w, b.String())
	return err
}
