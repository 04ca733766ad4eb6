package cli

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

func TestIntegrationConsoleChanges(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.runPods("")
	s.apply(shopManifest)
	s.kubectl(`patch secret db -n shop -p {"stringData":{"password":"tangerine"}}`)
	s.kubectl("set image -n shop deploy/web web=web:broken")
	s.kubectl("scale -n shop deploy/web --replicas=3")
	c := startConsole(t, faults{}, "--allow-actions", "--config", s.at("salvor.yaml"), "--cases", s.at("cases"))
	c.visit("deleted")
	p := deletedPages{c, s}
	p.Click("#all-changes")
	p.WaitFor("form#undo")
	p.want("#changes", "kubectl-set", "web:1.4 → web:broken", "data.password: changed (secret)", "Read the WAL")
	p.Capture("changes")
	c.visit("changes?kind=Secret&namespace=shop")
	p.WaitFor("form#undo")
	p.want("#changes", "changed Secret shop/db", "!Deployment shop/web", "!group:")
	p.want("#coverage", " UTC to ")
	listed := s.listChanges("-n shop").Changes
	s.kubectl(`patch secret db -n shop -p {"stringData":{"password":"mandarin"}}`)
	p.Click("#choose-" + listed[2].ID)
	p.Click("#undo button")
	p.WaitFor("#refused")
	p.want("#main", "Secret shop/db, change", "data.password: changed (secret)", "Keep the later edit", "!cut out", "!--conflict", "!mandarin")
	s.wantOutput(exit.OK, "undo --yes --restart=false "+s.newestChange("secret/db"))
	c.visit("changes")
	p.WaitFor("form#undo")
	for _, change := range listed[1:3] {
		p.Click("#choose-" + change.ID)
	}
	p.Click("#undo button")
	p.WaitFor("form#approve")
	p.want("#main", "edit Deployment shop/web", "edit Secret shop/db")
	p.Type("#approve [name=confirm]", "yes")
	p.Click("#approve button")
	p.WaitFor("#verdict.ok")
	s.wantField(shopDeployment, shopImage, "web:1.4")
	s.wantField(shopDeployment, "spec replicas", "3")
}
