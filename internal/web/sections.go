package web

import (
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/web/pages/cases"
	"github.com/salvor-project/salvor/internal/web/pages/deleted"
	"github.com/salvor-project/salvor/internal/web/pages/fleet"
	"github.com/salvor-project/salvor/internal/web/pages/overview"
	"github.com/salvor-project/salvor/internal/web/pages/points"
	"github.com/salvor-project/salvor/internal/web/pages/readiness"
)

// sections returns the sections in the order of the navigation.
func sections(loader *page.Loader, o Options) (all []page.Section) {
	if o.FleetDir != "" {
		all = append(all, fleet.Section(loader, o.FleetDir))
	}
	open := new(jobs.List)
	return append(all,
		overview.Section(loader, open),
		points.Section(loader),
		deleted.Section(loader),
		cases.Section(loader, open),
		readiness.Section(loader),
	)
}
