package remedy

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// useInexact repairs one thing in a file: it supplies the file if that is lost, or else the one setting
// that makes it valid or that an error names.
func (d *draft) useInexact(p cluster.Program, s inexactSource) {
	if d.edits(s.Now.Name) || !s.Differ() {
		return
	}
	x, found := s.namedSetting(d.errorsAbout(p))
	if !isWellFormed(s.Now) {
		x, found = s.malformedSetting(d.evidence(p))
	}
	name := filepath.Base(s.Now.Name)
	switch {
	case s.isLost(), !found && !isWellFormed(s.Now) && s.lastRan:
		if s.Good.Lost() || !d.write(p, i18n.Textf("restore %s from %s", name, s.name), s.Good) {
			return
		}
		d.Blamed = append(d.Blamed, s.Change())
		if !s.lastRan {
			d.Warnings = append(d.Warnings, i18n.Textf("%s comes from %s, so it may lack settings that this node had.", name, s.name))
		}
	case found:
		d.undoSetting(p, s, x)
	}
}

func (d *draft) undoSetting(p cluster.Program, s inexactSource, x difference) {
	corrected := s.Now.With(x.undone)
	if d.write(p, i18n.Textf("set %s in %s as in %s", x.key(), filepath.Base(s.Now.Name), s.name), corrected) {
		d.Blamed = append(d.Blamed, setup.Versions{Good: corrected, Now: s.Now}.Change())
	}
}

// isLost reports whether the file has nothing that the source could overwrite: it is missing, empty or cut short.
func (s inexactSource) isLost() bool {
	cutShort := !isWellFormed(s.Now) && bytes.HasPrefix(s.Good.Data, bytes.TrimRight(s.Now.Data, "\x00"))
	return s.Now.Lost() || cutShort
}

// isWellFormed reports whether a manifest or the kubelet's configuration can be parsed. Any other file passes.
func isWellFormed(i setup.Item) bool {
	if staticpod.IsManifestName(i.Name) && filepath.Base(filepath.Dir(i.Name)) == "manifests" {
		_, err := staticpod.Read(i.Data)
		return err == nil
	}
	if i.Name != kubeadmKubeletConfig {
		return true
	}
	fields, err := staticpod.Fields(i.Data)
	return err == nil && fields["kind"] == "KubeletConfiguration"
}

// malformedSetting returns the difference without which the file is well formed. It removes a line
// only if the error points at it, since removing a sound one can hide the mistake too.
func (s inexactSource) malformedSetting(evidence string) (difference, bool) {
	all := slices.DeleteFunc(s.differences(), func(x difference) bool { return !isWellFormed(s.Now.With(x.undone)) })
	for _, x := range all {
		if x.good.Line > 0 {
			return x, true
		}
	}
	for _, line := range logscan.LineNumbers(evidence) {
		if i := slices.IndexFunc(all, func(x difference) bool { return x.now.Line == line }); i >= 0 {
			return all[i], true
		}
	}
	return difference{}, false
}

// namedSetting returns the difference that the most telling of the errors names most exactly.
func (s inexactSource) namedSetting(errs []string) (best difference, found bool) {
	all := s.differences()
	for i, message := range errs {
		if len(logscan.RejectedValues(message)) > 0 { // dropRejected keeps the other items of that list
			break
		}
		longest := 0
		for _, x := range all {
			// A program logs many errors that do not stop it, so only the first may add or remove a setting.
			isChange := x.good.Key != "" && x.now.Key != ""
			if n := s.namedLength(x, message); n > longest && (i == 0 || isChange) && s.mayUndo(x, message) {
				best, longest = x, n
			}
		}
		if longest > 0 {
			return best, true
		}
	}
	return best, false
}

// mayUndo reports whether a named difference can be the mistake, and can be undone safely.
func (s inexactSource) mayUndo(x difference, message string) bool {
	if !isWellFormed(s.Now.With(x.undone)) {
		return false
	}
	if logscan.RejectedFlag(message) != "" && x.good.Key == "" { // dropRejected knows which flags may go
		return false
	}
	// The setting may be newer than the source, and its file may be what was lost.
	return s.lastRan || x.good.Key != "" || !strings.Contains(message, "no such file")
}

// compound matches the keys that cannot be mistaken for ordinary words, such as "address" or "port".
var compound = regexp.MustCompile(`[a-z0-9][A-Z]|\w[_-]\w`)

// namedLength returns the length of the longest word by which a message points at a difference, or 0.
func (s inexactSource) namedLength(x difference, message string) (longest int) {
	said := addressWords(message)
	for _, key := range []string{x.good.Key, x.now.Key} {
		asFlag := regexp.MustCompile(`--` + regexp.QuoteMeta(key) + `([^\w-]|$)`).MatchString(message)
		asField := slices.ContainsFunc(said, func(w string) bool { return w[strings.LastIndex(w, ".")+1:] == strings.ToLower(key) })
		if key != "" && (asFlag || asField && compound.MatchString(key)) {
			longest = max(longest, len(key))
		}
	}
	inSource := addressWords(string(s.Good.Data))
	for _, w := range addressWords(x.now.Value) {
		if slices.Contains(said, w) && !slices.Contains(inSource, w) {
			longest = max(longest, len(w))
		}
	}
	inVolume := func(w string) bool {
		return w == strings.ToLower(x.inside) || strings.HasPrefix(w, strings.ToLower(x.inside)+"/")
	}
	if x.inside != "" && slices.ContainsFunc(said, inVolume) && strings.Contains(message, "no such file") {
		longest = max(longest, len(x.inside))
	}
	return longest
}

// adviseDifferences names the settings in which a manifest differs from the pod that last ran, if no error does.
func (d *draft) adviseDifferences(b baseline) {
	for _, s := range b.inexact {
		var keys []string
		for _, x := range s.differences() {
			keys = append(keys, x.key())
		}
		if s.lastRan && len(keys) > 0 && isWellFormed(s.Now) {
			d.Manual = append(d.Manual, i18n.Textf("%s differs from the pod that last ran in %s, but no error points there. Check it with `vi %s`.",
				filepath.Base(s.Now.Name), strings.Join(keys, ", "), cmdline.QuoteShell(s.Now.Name)))
		}
	}
}
