package session

import (
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	// slowUploads is the expected duration from which the progress of uploads is shown.
	slowUploads = 30 * time.Second
	// firstEstimate is how long it takes to see the speed of the link, rather than the size of its buffers.
	firstEstimate = 5 * time.Second
	reportEvery   = 15 * time.Second
)

// uploadProgress follows the uploads of the binary that run at the same time.
type uploadProgress struct {
	mu          sync.Mutex
	uploads     map[*upload]bool
	began, next time.Time
	advised     bool
}

type upload struct{ done, size int64 }

// add records the progress of one upload, and returns the lines to print, if any.
func (p *uploadProgress) add(this *upload, done, size int64, now time.Time) (lines []i18n.Text) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.uploads == nil {
		p.uploads, p.began, p.next = map[*upload]bool{}, now, now.Add(firstEstimate)
	}
	*this, p.uploads[this] = upload{done, size}, true
	var all upload
	for u := range p.uploads {
		all = upload{all.done + u.done, all.size + u.size}
	}
	if all.done == all.size {
		p.uploads = nil
		return nil
	}
	took := now.Sub(p.began)
	expected := time.Duration(float64(took) * float64(all.size) / float64(max(all.done, 1)))
	if now.Before(p.next) || expected <= slowUploads {
		return nil
	}
	if p.next = now.Add(reportEvery); !p.advised {
		p.advised, lines = true, []i18n.Text{i18n.Textf("the link to the hosts is slow; Salvor is faster if you run it on a node or a bastion")}
	}
	return append(lines, i18n.Textf("uploading salvor to %d {host|hosts}: %d%%, about %s left", len(p.uploads), all.done*100/all.size, (expected-took).Round(time.Second)))
}
