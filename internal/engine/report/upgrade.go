package report

import (
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// Upgrade writes the versions of the nodes' programs, and the ways out of a half-done upgrade.
func Upgrade(w io.Writer, u *diagnose.Upgrade, o Options) error {
	s := &screen{w: w, o: o}
	s.upgrade(u, diagnose.Step{})
	return s.err
}

// upgrade omits the command that next already has. u may be nil.
func (s *screen) upgrade(u *diagnose.Upgrade, next diagnose.Step) {
	if u == nil {
		return
	}
	s.gap()
	s.grid(s.o.versionTable(u.Nodes))
	if u.Continue == "" {
		return
	}
	s.gap()
	if u.Continue != next.Shell {
		s.line(s.o.labelled(s.o.sayf("To go on, on %s", oneLine(u.Host)), s.paint(bold, oneLine(u.Continue))))
	}
	if u.Back.Verb != "" {
		s.line(s.o.labelled(s.o.sayf("To go back"), s.paint(bold, oneLine(u.Back.String()))))
	} else {
		s.paragraph("", "", s.o.sayf("Salvor cannot go back without a vault. kubeadm keeps the earlier manifests and etcd data in /etc/kubernetes/tmp."))
	}
}

// versionTable has one row for all nodes with the same versions.
func (o Options) versionTable(nodes upgrade.Nodes) (t Table) {
	t.Head = []string{o.sayf("NODE"), "ETCD", "API", o.sayf("CONTROLLERS"), o.sayf("SCHEDULER"), "KUBELET"}
	for _, same := range groupBy(nodes, func(n upgrade.Node) string { return fmt.Sprint(n.Versions) }) {
		var names []string
		for _, n := range same {
			names = append(names, n.Name)
		}
		cells := []string{o.firstNames(names, 2)}
		for _, p := range upgrade.Programs() {
			cells = append(cells, same[0].Versions[p])
		}
		t.Rows = append(t.Rows, Row{Cells: cells})
	}
	return t
}
