package page

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// How often the browser updates a page.
const (
	idleRefresh = 3 * time.Second
	busyRefresh = 750 * time.Millisecond
)

// layout is the data of layout.html.
type layout struct {
	Response
	Version, Theme string
	// Refresh is zero for the response to a form, which cannot be requested again.
	Refresh time.Duration
	// Global and Local link to the global sections and to those of the cluster.
	Global, Local []navigationLink
}

type navigationLink struct {
	Icon, Path string
	Title      i18n.Text
	Current    bool
}

func (rt route) layout(r *Request, response Response) layout {
	l := layout{Response: response, Version: rt.site.Version, Theme: cmp.Or(preference(r.Request, "theme"), "auto")}
	switch {
	case !onlyReads(r.Request):
	case response.Busy:
		l.Refresh = busyRefresh
	default:
		l.Refresh = idleRefresh
	}
	id := cmp.Or(r.Cluster.ID, rt.site.Home)
	for _, s := range rt.site.Sections {
		link := navigationLink{Icon: s.Name, Title: s.Title, Current: s.Name == rt.section}
		if s.Global {
			link.Path = r.ClusterLink("", s.Name)
			l.Global = append(l.Global, link)
		} else if id != "" {
			link.Path = r.ClusterLink(id, s.Name)
			l.Local = append(l.Local, link)
		}
	}
	return l
}
