package remedy

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// restorePKI brings back the replaced CAs, and whatever does not work with them: all of it or nothing,
// because a node with parts of two PKIs works with neither. It reports whether it has.
func (d *draft) restorePKI() bool {
	attempt := *d
	attempt.restoresPKI = true
	files := d.record.Files()
	attempt.restoreCAs(files)
	// No error is needed to judge a file, and the programs to restart are chosen below.
	attempt.restoreCredentials(cluster.Program{}, files)
	for _, good := range files {
		v := setup.Versions{Good: good, Now: d.host.File(good.Name)}
		if v.Good = v.Renewed(); good.IsKubeconfig() && v.Differ() {
			attempt.revert(cluster.Program{}, []setup.Versions{v})
		}
	}
	var names []string
	for _, v := range d.host.ReplacedCAs(d.record) {
		names, d.Blamed = append(names, v.Now.Name), append(d.Blamed, v.Change())
	}
	if len(attempt.Manual) > len(d.Manual) {
		d.Manual = append(attempt.Manual[:len(d.Manual)+1], i18n.Textf("To bring back the earlier PKI from a backup, see `salvor vault put-back --help`."))
		return false
	}
	d.files, d.issued = attempt.files, attempt.issued
	d.Steps = append(d.Steps, i18n.Textf("restore the earlier PKI from the last known good state"))
	for _, program := range slices.Sorted(maps.Keys(d.record.Programs)) {
		if slices.ContainsFunc(d.record.Programs[program], func(i setup.Item) bool { return d.edits(i.Name) }) && program != setup.PKI {
			d.restart(program)
		}
	}
	d.Warnings = append(d.Warnings, i18n.Textf("The earlier CAs return (%s). Whatever the new PKI has issued stops working: copies of admin.conf, nodes that have joined since, and the tokens of newer pods until those are restarted.",
		strings.Join(names, ", ")))
	return true
}

// restoreCAs puts back the replaced CAs with their keys.
func (d *draft) restoreCAs(recorded []setup.Item) {
	for _, name := range d.Trouble.ReplacedCAs {
		var pair []setup.Versions
		for _, good := range recorded {
			if v := (setup.Versions{Good: good, Now: d.host.File(good.Name)}); good.Name == name || good.Name == keyOf(name) {
				pair = append(pair, v)
			}
		}
		d.revert(cluster.Program{}, slices.DeleteFunc(pair, func(v setup.Versions) bool { return !v.Differ() }))
		if key := d.file(keyOf(name)); !key.Absent && !d.file(name).Fits(key) {
			d.Manual = append(d.Manual, i18n.Textf("%s was replaced, and the last known good state lacks its earlier key %s.", name, filepath.Base(key.Name)))
		}
	}
}

// keyOf returns the name that kubeadm, kubespray and cfssl give a certificate's key.
func keyOf(certificate string) string {
	if base, ok := strings.CutSuffix(certificate, ".pem"); ok {
		return base + "-key.pem"
	}
	return strings.TrimSuffix(certificate, ".crt") + ".key"
}
