package setup

import (
	"time"
)

// WatchOwnChanges is called before Salvor changes a host's files, and the function that it returns
// afterwards. That makes the new versions the good ones, so that no repair undoes them. It does
// nothing on a host without a record.
func (h Host) WatchOwnChanges() (adopt func() error) {
	r, err := h.Load()
	if err != nil {
		return func() error { return nil }
	}
	before := map[string]string{}
	for _, items := range r.Programs {
		for _, i := range items {
			if i.IsFile() {
				before[i.Name] = h.File(i.Name).Digest()
			}
		}
	}
	return func() error {
		return h.edit(time.Now(), func(r *Record) {
			for _, items := range r.Programs {
				h.adopt(items, before)
			}
		})
	}
}

// adopt replaces the items whose files no longer have the given digests. It leaves out a file that is only
// moved away, and one that already had someone else's edit, which is still unproven.
func (h Host) adopt(items []Item, before map[string]string) {
	for i, good := range items {
		digest, watched := before[good.Name]
		if !watched {
			continue
		}
		switch now := h.File(good.Name); {
		case now.Digest() == digest || now.Lost() || now.Unknown:
		case digest == good.Digest() || digest == (Item{Absent: true}).Digest() || now.IsPEM():
			items[i] = now
		default:
			items[i] = Versions{good, now}.Renewed()
		}
	}
}
