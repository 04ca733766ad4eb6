package kube

import (
	"cmp"
	"time"
)

// QuarantineSince is the annotation that records when a quarantine changed an object.
const QuarantineSince = "salvor-quarantine/since"

// QuarantineUndo is the annotation with the fields that undo what a quarantine changed.
const QuarantineUndo = "salvor-quarantine/back"

// QuarantinedSince returns when a quarantine created or changed an object.
func QuarantinedSince(o map[string]any) time.Time {
	m, _ := o["metadata"].(map[string]any)
	notes, _ := m["annotations"].(map[string]any)
	since, _ := cmp.Or(notes[QuarantineSince], m["creationTimestamp"]).(string)
	t, _ := time.Parse(time.RFC3339, since) // the zero time counts as long ago
	return t
}
