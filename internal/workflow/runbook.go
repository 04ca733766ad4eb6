package workflow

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
)

// Runbook gathers what a cluster's handbook says; machines that do not answer are named in it.
func Runbook(ctx context.Context, fleet *rpc.Fleet) report.Handbook {
	return report.Handbook{Config: fleet.Config, At: time.Now(), Certificates: fleet.Certificates(ctx, DefaultBudget)}
}

// keepRunbook puts the handbook on all targets, in both languages and forms, unless they have
// the same of this month. It is not sealed: it says where the key is.
func (w *Workflow) keepRunbook(ctx context.Context, v *backup.Vault, fleet *rpc.Fleet) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	book, files, sum := Runbook(ctx, fleet), map[string][]byte{}, sha256.New()
	for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
		var md, page bytes.Buffer
		p := book.Page(report.Options{Lang: lang})
		if err := errors.Join(p.Markdown(&md), p.HTML(&page), json.NewEncoder(sum).Encode(p.Sections)); err != nil {
			w.remark("no runbook: %v", err)
			return
		}
		files[string(lang)+".md"], files[string(lang)+".html"] = md.Bytes(), page.Bytes()
	}
	for _, t := range v.Targets {
		if t.Properties().Absent {
			continue
		}
		if err := vault.KeepRunbook(ctx, t, book.At, hex.EncodeToString(sum.Sum(nil)[:4]), files); err != nil {
			w.remark("target %s has not taken the runbook: %v", t.Name(), err)
		}
	}
}
