package web

import (
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/web/pages/cases"
)

// sections returns the sections in the order of the navigation.
func sections(loader *page.Loader, o Options) (all []page.Section) {
	if o.FleetDir != "" {
		// fleet
	}
	return append(all, []page.Section{
		// cluster

		// points

		// deleted

		cases.Section(loader),

		// readiness
	}...)
}
