package web

import (
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/web/pages"
)

// sections returns the sections in the order of the navigation.
func sections(loader *page.Loader, o Options) (all []page.Section) {
	if o.FleetDir != "" {
		all = append(all, pages.Fleet(loader, o.FleetDir))
	}
	open := new(jobs.List)
	return append(all,
		pages.Overview(loader, open),
		pages.Points(loader),
		pages.Changes(loader),
		pages.Deleted(loader),
		pages.Cases(loader, open),
		pages.Readiness(loader),
	)
}
