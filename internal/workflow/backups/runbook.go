package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Runbook gathers the contents of a cluster's runbook. Unreachable hosts are noted in it.
func Runbook(ctx context.Context, fleet *rpc.Fleet) report.Runbook {
	return report.Runbook{Config: fleet.Config, At: time.Now(), Certificates: fleet.Certificates(ctx, workflow.DefaultTimeout)}
}

// storeRunbook writes the runbook to all targets, in both languages and formats, unless they have an
// identical one from this month. It is not encrypted, because it explains where to find the key.
func storeRunbook(ctx context.Context, out progress.Reporter, v *backup.Vault, fleet *rpc.Fleet) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	book, files, sum := Runbook(ctx, fleet), map[string][]byte{}, sha256.New()
	for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
		var md, page bytes.Buffer
		p := book.Page(report.Options{Lang: lang})
		if err := errors.Join(p.Markdown(&md), p.HTML(&page), json.NewEncoder(sum).Encode(p.Sections)); err != nil {
			out.Remark("cannot render the runbook: %v", err)
			return
		}
		files[string(lang)+".md"], files[string(lang)+".html"] = md.Bytes(), page.Bytes()
	}
	for _, t := range v.Targets {
		if t.Properties().Absent {
			continue
		}
		if err := vault.SaveRunbook(ctx, t, book.At, hex.EncodeToString(sum.Sum(nil)[:4]), files); err != nil {
			out.Remark("cannot write the runbook to target %s: %v", t.Name(), err)
		}
	}
}
