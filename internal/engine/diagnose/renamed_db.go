package diagnose

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// noTrailer explains why a db without a digest is not used as a snapshot. For a file in a member's
// own data dir, it also explains how to use it.
func (v view) noTrailer(c Candidate) i18n.Text {
	for _, m := range v.members {
		if m.cfg.Host == c.Host && strings.HasPrefix(c.Path, filepath.Join(m.cfg.DataDir, "member")+"/") {
			return i18n.New("candidate.renamed-db", m.cfg.DB())
		}
	}
	return i18n.New("candidate.no-trailer")
}
