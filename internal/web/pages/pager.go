package pages

import (
	"strconv"
)

// pager is the position in a list with several pages. Previous and Next are zero if there is no such page.
type pager struct{ Page, Pages, Previous, Next int }

// paginate sets the position, and returns the items of the wanted page. Anything but a number means the first one.
func paginate[T any](p *pager, all []T, size int, wanted string) []T {
	n, _ := strconv.Atoi(wanted)
	p.Pages = (len(all) + size - 1) / size
	p.Page = max(1, min(n, p.Pages))
	if p.Previous = p.Page - 1; p.Page < p.Pages {
		p.Next = p.Page + 1
	}
	return all[p.Previous*size : min(len(all), p.Page*size)]
}
