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
		d.revert(b.program, slices.DeleteFunc(slices.Clone(b.exact), func(v setup.Versions) bool { return !d.removesHarm(b.program, v) }))
		for _, s := range b.inexact {
			for _, x := range s.differences() {
				if v := (setup.Versions{Good: s.Now.With(x.undone), Now: s.Now}); len(d.files) == 0 && d.removesHarm(b.program, v) {
					d.undoSetting(b.program, s, x)
				}
			}
		}
	}
	if len(d.files) > 0 {
		return true
	}
	d.Manual = append(d.Manual, i18n.Textf("Salvor starts nothing on this host, because %v.", d.Trouble.UnsafeStart))
	if i >= 0 && !d.Trouble.OtherData {
		if advice := d.locate(all[i].program, d.Trouble.UnsafeStart.String()); !advice.IsZero() {
			d.Manual = append(d.Manual, advice)
		}
	}
	return false
}

// removesHarm reports whether etcd starts safely with the good version of a file. A unit's start can be
// predicted only once its files are written, so the host checks it again before the restart.
func (d *draft) removesHarm(p cluster.Program, v setup.Versions) bool {
	if p.Manifest == "" {
		return namesDifference(d.Trouble.UnsafeStart.String(), string(v.Good.Data), string(v.Now.Data))
	}
	return v.Now.Name == p.Manifest && !v.Good.Lost() && d.checkManifest(v.Good) == nil
}

// checkManifest applies the start check to a manifest for the host's static pod member.
func (d *draft) checkManifest(manifest setup.Item) error {
	for _, m := range d.host.Config.Members {
		if m.Host == d.host.Name && m.Run.StaticPod != "" {
			return d.host.Config.CheckStart(m.Name, startup.NextWithManifest(m, manifest.Data))
		}
	}
	return nil
}
