package remedy

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// correctStart undoes the change that makes etcd's next start harmful. If it cannot, nothing else may be
// repaired, because any restart on the host could start etcd.
func (d *draft) correctStart(all []baseline) bool {
	i := slices.IndexFunc(all, func(b baseline) bool { return b.program.Link == cluster.LinkEtcd })
	if i >= 0 && !d.Trouble.OtherData {
		b := all[i]
		d.moveStrays(b.program)
		d.revert(b.program, slices.DeleteFunc(slices.Clone(b.exact), func(v setup.Versions) bool { return !d.removesHarm(b.program, v) }))
		for _, s := range b.inexact {
			for _, x := range s.differences() {
				if v := (setup.Versions{Good: s.Now.With(x.undone), Now: s.Now}); !d.edits(s.Now.Name) && d.removesHarm(b.program, v) {
					d.undoSetting(b.program, s, x)
				}
			}
		}
	}
	if len(d.files) > 0 && d.checkPodStart() == nil {
		return true
	}
	d.startNothing(d.Trouble.UnsafeStart)
	if i >= 0 && !d.Trouble.OtherData {
		d.advise(d.locate(all[i].program, d.Trouble.UnsafeStart.String()))
	}
	return false
}

// removesHarm reports whether etcd starts safely with the good version of a file. A unit's start can be
// predicted only once its files are written, so the host checks it again before the restart.
func (d *draft) removesHarm(p cluster.Program, v setup.Versions) bool {
	if p.Manifest == "" {
		return namesDifference(d.Trouble.UnsafeStart.String(), string(v.Good.Data), string(v.Now.Data))
	}
	return v.Now.Name == p.Manifest && !v.Good.Lost() && d.checkPodStart() != nil && d.with([]setup.Item{v.Good}).checkPodStart() == nil
}

// startNothing discards all steps.
func (d *draft) startNothing(harm i18n.Text) {
	d.files, d.Steps, d.Commands, d.Restart, d.Warnings = nil, nil, nil, nil, nil
	d.Manual = append(d.Manual, i18n.Textf("Salvor starts nothing on this host, because %v.", harm))
}

// checkPodStart applies the start check to the host's static pod member, as it will be after the remedy.
func (d *draft) checkPodStart() error {
	if m, isPod := d.podMember(); isPod {
		return d.host.CheckPodStart(m, d.files)
	}
	return nil
}

// startsElsewhere reports whether a manifest gives the host's static pod member other directories than its own.
func (d *draft) startsElsewhere(manifest setup.Item) bool {
	m, isPod := d.podMember()
	return isPod && startup.NextWithManifest(m, manifest.Data).Elsewhere()
}

func (d *draft) podMember() (cluster.Member, bool) {
	for _, m := range d.host.Config.Members {
		if m.Host == d.host.Name && m.Run.StaticPod != "" {
			return m, true
		}
	}
	return cluster.Member{}, false
}
