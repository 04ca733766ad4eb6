package objectdiff

import (
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"

	"github.com/salvor-project/salvor/internal/kube"
)

// Line is one line of a YAML diff.
type Line struct {
	// Kind is Deleted if only A has the line, Created if only B has it, and empty if both do.
	Kind Kind
	Text string
	// HiddenChange is true if the line's value differs from A's in a part that is not shown.
	HiddenChange bool
	// Omitted is set instead of the other fields. It counts the lines that are left out here.
	Omitted int
}

const (
	maxLines     = 600
	maxLineRunes = 400
	// contextLines unchanged lines are kept around a change, in a diff of more than foldFrom lines.
	contextLines, foldFrom = 6, 60
)

// YAML compares two versions of an object line by line, without its status and the metadata that the
// API server sets. A version that does not exist is nil. The result has a limited size, and has
// neither the values of a Secret nor the credentials that package redact recognizes.
func YAML(a, b map[string]any) ([]Line, error) {
	left, err := conceal(a)
	if err != nil {
		return nil, err
	}
	right, err := conceal(b)
	if err != nil {
		return nil, err
	}
	markHiddenChanges(left, right)
	var sides [2][]string
	for i, side := range []concealed{left, right} {
		if object, exists := side.shown.(map[string]any); exists {
			text, err := kube.YAML(object)
			if err != nil {
				return nil, err
			}
			sides[i] = strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
		}
	}
	lines := shorten(Align(sides[0], sides[1]))
	for i := range lines {
		l := &lines[i]
		if before, after, marked := strings.Cut(l.Text, changeMark); marked {
			l.Text, l.HiddenChange = before+after, true
		}
		if runes := []rune(l.Text); len(runes) > maxLineRunes {
			l.Text = string(runes[:maxLineRunes]) + "…"
		}
	}
	return lines, nil
}

// Align returns the lines of a and b, with a common subsequence unchanged. That is the longest one, unless more
// than 100 lines differ. Then the search ends early, and the lines that it has not reached count as replaced.
func Align(a, b []string) (out []Line) {
	done := 0 // the index in a
	for _, d := range lcs.DiffLines(a, b) {
		out = append(out, linesOf("", a[done:d.Start])...)
		out = append(out, linesOf(Deleted, a[d.Start:d.End])...)
		out = append(out, linesOf(Created, b[d.ReplStart:d.ReplEnd])...)
		done = d.End
	}
	return append(out, linesOf("", a[done:])...)
}

func linesOf(kind Kind, texts []string) (lines []Line) {
	for _, text := range texts {
		lines = append(lines, Line{Kind: kind, Text: text})
	}
	return lines
}

// shorten omits the lines that are far from a change, and all after maxLines.
func shorten(all []Line) (out []Line) {
	isChange := func(l Line) bool { return l.Kind != "" }
	folds := len(all) > foldFrom && slices.ContainsFunc(all, isChange)
	for i, l := range all {
		isRelevant := !folds || slices.ContainsFunc(all[max(0, i-contextLines):min(len(all), i+contextLines+1)], isChange)
		switch {
		case isRelevant && len(out) < maxLines:
			out = append(out, l)
		case len(out) > 0 && out[len(out)-1].Omitted > 0:
			out[len(out)-1].Omitted++
		default:
			out = append(out, Line{Omitted: 1})
		}
	}
	return out
}
