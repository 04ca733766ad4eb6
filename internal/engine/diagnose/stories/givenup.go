package stories

import "slices"

// GivenUp marks the hosts of the named members as permanently lost.
func (w *World) GivenUp(members ...string) *World {
	for i, h := range w.Facts.Config.Hosts {
		for _, m := range w.Facts.Config.Members {
			if m.Host == h.Name && slices.Contains(members, m.Name) {
				w.Facts.Config.Hosts[i].Gone = true
			}
		}
	}
	return w
}

// goneHostsRespond makes every host that is marked as gone accept connections.
func goneHostsRespond(w *World) *World {
	for i, h := range w.Facts.Config.Hosts {
		if h.Gone {
			w.Facts.Hosts[i].StillListening = []string{"10.0.0.2:2379"}
		}
	}
	return w
}
