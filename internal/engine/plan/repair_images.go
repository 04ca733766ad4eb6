package plan

import (
	"fmt"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func (r *repairer) copyImages(to cluster.Host, images []diagnose.ImageCopy) {
	ctr := func(host string, args ...string) action.RunCommand {
		n, _ := r.facts.Config.Node(host)
		return action.RunCommand{Run: append([]string{"ctr", "-a", n.Socket(), "-n", "k8s.io", "images"}, args...),
			StartsNothing: r.choices.Downgrade != nil} // no manifest uses the image yet
	}
	for i, image := range images {
		from, _ := r.facts.Config.Host(image.From)
		subject := fmt.Sprintf("image-%d.%s", i+1, to.Name)
		archive := func(h cluster.Host) string {
			return filepath.Join(h.StatePath(), "cases", r.choices.Case, subject+".tar")
		}
		export := ctr(from.Name, "export", archive(from), image.Name)
		export.Output = archive(from)
		r.then(from.Name, "export-"+subject, export)
		r.then(to.Name, subject, action.CopyFiles{FromHost: from.Name, From: archive(from), To: archive(to)})
		r.then(to.Name, "import-"+subject, ctr(to.Name, "import", archive(to)))
	}
}
