package remedy

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// baseline is how a program's setup differs from one that has worked.
type baseline struct {
	program cluster.Program
	// exact has the changes since this version of the program last worked on this node. They may be undone whole.
	exact []setup.Versions
	// reloaded has the files that the program has not started with yet, and the versions that it has.
	reloaded []setup.Versions
	// settings has the changed host settings, and the program's version if that has changed.
	settings []setup.Versions
	// process has the differences of the running process, if no changed file explains them.
	process []setup.Versions
	inexact []inexactSource
}

// inexactSource is a version of a file that may differ from the current one for good reasons, as another
// node's or an older release's does. It may supply the file if that is lost, or else one setting.
type inexactSource struct {
	setup.Versions
	name i18n.Text
	// lastRan is true if it describes the pod that last ran on this node.
	lastRan bool
}

func lastKnownGood() i18n.Text { return i18n.Textf("the last known good state") }

// baselineOf compares a program with its last known good state, or else with whatever has survived of it.
// It leaves out certificates and keys, which are judged by their content.
func (d *draft) baselineOf(ctx context.Context, p cluster.Program) baseline {
	b := baseline{program: p}
	for _, v := range d.host.Changed(ctx, d.record, p) {
		switch v.Good = v.Renewed(); {
		case v.Now.IsOfProcess():
			b.process = append(b.process, v)
		case !v.Now.IsFile():
			b.settings = append(b.settings, v)
		case v.Differ() && !v.Good.IsPEM():
			b.exact = append(b.exact, v)
		}
	}
	if d.isOtherVersion(b) {
		b.inexact, b.exact, b.process = d.fromOtherVersion(b), nil, nil
	}
	for _, good := range d.record.Programs[p.Name] {
		if now := d.host.File(good.Name); good.AtStart != nil && now.Digest() == good.Digest() {
			b.reloaded = append(b.reloaded, setup.Versions{Good: *good.AtStart, Now: now})
		}
	}
	b.inexact = append(b.inexact, d.unrecordedSources(p)...)
	return b
}

// isOtherVersion reports whether the program has been upgraded or downgraded since it was recorded.
func (d *draft) isOtherVersion(b baseline) bool {
	p := b.program
	if slices.ContainsFunc(b.settings, func(v setup.Versions) bool { return v.IsUpgrade(p) }) {
		return true
	}
	i := slices.IndexFunc(b.exact, func(v setup.Versions) bool { return v.Now.Name == p.Manifest })
	if i < 0 {
		return false
	}
	v := b.exact[i]
	image := staticpod.Image(v.Now.Data)
	cannotBePulled := !p.Running() && !p.Fatal && strings.Contains(d.evidence(p), image)
	if image != "" && !(v.IsUpgrade(p) && cannotBePulled) {
		return v.IsUpgrade(p)
	}
	// The manifest does not show which version has run, but the node's mirror pod may.
	ran, peer := d.mirrorOf(p)
	return peer == "" && setup.Versions{Good: v.Good, Now: v.Now.With(ran)}.IsUpgrade(p)
}

// fromOtherVersion returns the changed files of a record that is no baseline any more.
func (d *draft) fromOtherVersion(b baseline) (sources []inexactSource) {
	p := b.program
	used := d.host.Files(p)
	for _, v := range b.exact {
		source := inexactSource{Versions: v, name: i18n.Textf("the last known good state of another version")}
		stillUsed := slices.ContainsFunc(used, func(i setup.Item) bool { return i.Name == v.Now.Name })
		switch {
		case v.Now.Name == p.Manifest:
			sources = append(sources, d.earlierManifest(p, source)...)
		case stillUsed || !p.Problem.IsZero(): // otherwise the new package has removed it
			sources = append(sources, source)
		}
	}
	return sources
}

// unrecordedSources returns a source for the program's main file, if the record has no version of it.
func (d *draft) unrecordedSources(p cluster.Program) []inexactSource {
	isRecorded := func(name string) bool {
		return slices.ContainsFunc(d.record.Programs[p.Name], func(i setup.Item) bool { return i.Name == name && !i.Unknown })
	}
	switch {
	case p.Manifest != "" && !isRecorded(p.Manifest):
		return d.earlierManifest(p)
	case p.Name == "kubelet" && !isRecorded(kubeadmKubeletConfig):
		return d.kubeletConfigMap(p)
	}
	return nil
}
