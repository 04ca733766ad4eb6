package remedy

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// implicated returns the changed files that are lost, or that the errors point at.
func (d *draft) implicated(b baseline) (files []setup.Versions) {
	evidence := d.evidence(b.program)
	isNamed := func(v setup.Versions, errs string) bool {
		return slices.Contains(words(errs), strings.ToLower(v.Now.Name)) || namesDifference(errs, string(v.Good.Data), string(v.Now.Data))
	}
	for _, v := range b.exact {
		switch {
		case setup.IsNetworkConfig(v.Now) && !strings.Contains(evidence, "cni") && d.Trouble.Link != cluster.LinkPodNetwork:
		case v.Now.Lost() && !v.Good.Lost():
			files = append(files, v)
		case setup.IsResolvConf(v.Now): // the name servers of the past are no better
		case v.Now.Name == setup.HostsFile:
			if part := v.Now.With(revertNamedLines(v, evidence)); part.Digest() != v.Now.Digest() {
				files = append(files, setup.Versions{Good: part, Now: v.Now})
			}
		case isNamed(v, evidence):
			files = append(files, v)
		}
	}
	for _, v := range b.reloaded {
		if b.program.Fatal && isNamed(v, b.program.Errors[0]) {
			files = append(files, v)
		}
	}
	return files
}

// startupTime is how long a program may run before it works.
const startupTime = 20 * time.Second

// mayBeCause reports whether a change to a program is worth undoing if no error points at it.
func (d *draft) mayBeCause(p cluster.Program) bool {
	broken := d.Trouble.Suspects[0]
	stillStarting := broken.Running() && broken.Name != cluster.Kubectl && !broken.Fatal && d.Trouble.At.Sub(broken.Since) < startupTime
	_, exitsWithoutPeers := d.host.Config.EmbeddedMember(d.host.Name)
	servedByPods := cluster.LinkPodNetwork.Before(d.Trouble.Link) && p.Link != cluster.LinkAPIServer
	return !d.Trouble.Link.Before(p.Link) && !stillStarting && !exitsWithoutPeers && !servedByPods
}

// unexplained returns the changed files to put back if no error points at any. These are the
// configuration files that the failing program has read.
func (d *draft) unexplained(b baseline) []setup.Versions {
	p := b.program
	return slices.DeleteFunc(slices.Clone(b.exact), func(v setup.Versions) bool {
		unread := v.Now.Name != p.Manifest && p.Running() && v.Now.Changed.After(p.Since.Add(time.Second))
		unrelatedHosts := v.Now.Name == setup.HostsFile && logscan.UnresolvedName(d.evidence(p)) == ""
		return setup.IsNetworkConfig(v.Now) || setup.IsResolvConf(v.Now) || unread || unrelatedHosts
	})
}

// revert puts back the recorded versions. A file that is unsafe to put back does not hold up the others,
// unless they are a certificate and its key.
func (d *draft) revert(p cluster.Program, changed []setup.Versions) {
	var files []setup.Item
	for _, v := range changed {
		if !d.edits(v.Now.Name) {
			files, d.Blamed = append(files, d.unexpired(v.Good)), append(d.Blamed, v.Change())
		}
	}
	for len(files) > 0 {
		var names []string
		for _, f := range files {
			names = append(names, filepath.Base(f.Name))
		}
		if d.write(p, i18n.Textf("restore %s from %s", strings.Join(names, ", "), lastKnownGood()), files...) {
			return
		}
		unsafe, err := d.firstUnsafe(p, files)
		if err == nil || files[unsafe].IsPEM() {
			return
		}
		files = slices.Delete(files, unsafe, unsafe+1)
	}
}

// undoRequested puts back the files that the operator has named, and restarts every program that reads one.
func (d *draft) undoRequested(all []baseline) {
	for _, b := range all {
		named := slices.DeleteFunc(slices.Clone(b.exact), func(v setup.Versions) bool { return !slices.Contains(d.Trouble.Undo, v.Now.Name) || v.Now.IsPEM() })
		if d.revert(b.program, named); slices.ContainsFunc(named, func(v setup.Versions) bool { return d.edits(v.Now.Name) }) {
			d.restart(b.program.Name)
		}
	}
	d.keepOneCgroupDriver()
	for _, name := range d.Trouble.Undo {
		if !d.edits(name) && len(d.Manual) == 0 {
			d.Manual = append(d.Manual, i18n.Textf("Salvor does not change %s: it is a certificate or a key, or its program has been upgraded since it last worked.", name))
		}
	}
}

// blameCorrected names the changes to the files that the remedy corrects instead of reverting them.
func (d *draft) blameCorrected(b baseline) {
	for _, v := range b.exact {
		if d.edits(v.Now.Name) && !slices.ContainsFunc(d.Blamed, func(c cluster.SetupChange) bool { return c.Name == v.Now.Name }) {
			d.Blamed = append(d.Blamed, v.Change())
		}
	}
}

var word = regexp.MustCompile(`[\w/][\w./-]{2,}\w`)

// words returns the names, paths, addresses and ports in a text, in lower case.
func words(text string) []string {
	return slices.DeleteFunc(word.FindAllString(strings.ToLower(text), -1), func(w string) bool {
		return slices.Contains([]string{"true", "false", "error", "failed", "file", "name", "path", "config", "with", "http", "https", "kubelet"}, w)
	})
}

var comment = regexp.MustCompile(`(?m)^[ \t]*#.*$`)

// addressWords is like words for a text without its comments, with the parts of its URLs as words of their own.
func addressWords(text string) []string {
	return words(strings.ReplaceAll(comment.ReplaceAllString(text, ""), "://", " "))
}

// namesDifference reports whether the evidence has a word that only one of two texts has.
func namesDifference(evidence, a, b string) bool {
	inA, inB := addressWords(a), addressWords(b)
	return slices.ContainsFunc(addressWords(evidence), func(w string) bool { return slices.Contains(inA, w) != slices.Contains(inB, w) })
}

// revertNamedLines undoes only the groups of changed lines in a hosts file that the evidence points at.
func revertNamedLines(v setup.Versions, evidence string) []byte {
	var out, good, now string
	unresolved := logscan.UnresolvedName(evidence)
	lines := func(i setup.Item) []string { return slices.Collect(strings.Lines(string(i.Data))) }
	for _, l := range append(objectdiff.Align(lines(v.Good), lines(v.Now)), objectdiff.Line{}) {
		switch l.Kind {
		case objectdiff.Deleted:
			good += l.Text
		case objectdiff.Created:
			now += l.Text
		default:
			if namesDifference(evidence, good, now) || slices.Contains(strings.Fields(good), unresolved) {
				now = good
			}
			out, good, now = out+now+l.Text, "", ""
		}
	}
	return []byte(out)
}
