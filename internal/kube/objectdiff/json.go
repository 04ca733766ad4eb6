package objectdiff

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Document is the result of comparing two snapshots.
type Document struct {
	// Changes lists the differences in key order. It is empty with --summary.
	Changes []Change `json:"changes"`
	Summary Summary  `json:"summary"`
}

// JSON writes a comparison as one JSON object, streaming the changes before the summary. Use
// NewJSON to create one.
type JSON struct {
	w          io.Writer
	hasChanges bool
}

// NewJSON returns a JSON that writes to w.
func NewJSON(w io.Writer) *JSON { return &JSON{w: w} }

// Change writes one element of the list.
func (j *JSON) Change(c Change) error {
	b, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := j.writeOpeningOnce(); err != nil {
		return err
	}
	separator := ""
	if j.hasChanges {
		separator = ","
	}
	_, err = fmt.Fprintf(j.w, "%s\n    %s", separator, cluster.PrintableJSON(b))
	j.hasChanges = true
	return err
}

func (j *JSON) writeOpeningOnce() error {
	if j.hasChanges {
		return nil
	}
	_, err := io.WriteString(j.w, "{\n  \"kind\": \"SnapshotDiff\",\n  \"changes\": [")
	return err
}

// Summary writes the summary and closes the object.
func (j *JSON) Summary(s Summary) error {
	if err := j.writeOpeningOnce(); err != nil {
		return err
	}
	b, err := json.MarshalIndent(s, "  ", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.w, "\n  ],\n  \"summary\": %s\n}\n", cluster.PrintableJSON(b))
	return err
}
