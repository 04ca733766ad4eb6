package backup

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/dump"
)

// runOnObjects tests a backup that was taken through the API. Decoding every object reaches level 3.
// Level 4 needs an API server, whose binary only the operator can supply.
func (t *testRestore) runOnObjects(ctx context.Context) error {
	if err := t.fetch(ctx, ObjectsPart); err != nil {
		return t.fetchFailed(ctx, err)
	}
	begin := time.Now()
	defer func() { t.proof.Duration = t.scratch.took + time.Since(begin) }()
	spec := drill.Spec{Dir: t.scratch.dir, FromObjects: true}
	if err := os.Rename(t.scratch.file(), spec.ObjectsFile()); err != nil {
		return err
	}
	if _, err := readBundle(ctx, t.opened); err != nil {
		return t.fetchFailed(ctx, err)
	}
	f, err := os.Open(spec.ObjectsFile())
	if err != nil {
		return err
	}
	defer f.Close()
	count := t.entry.Manifest.Objects.Count
	if err := decodeAll(ctx, f, count); err != nil {
		t.fail(ProofDamage, "rung", datadir.L3.String(), "what", err.Error())
		return ctx.Err()
	}
	t.proof.Level = int(datadir.L3)
	if t.vault.Programs == "" {
		t.note(ProofDecoded, "objects", strconv.Itoa(count))
		return nil
	}
	return t.serveObjects(ctx, spec)
}

// decodeAll checks that a file has the expected number of objects, and that each can be decoded.
func decodeAll(ctx context.Context, f *os.File, want int) error {
	got := 0
	err := dump.Decode(f, func(r dump.Record) error {
		got++
		if _, err := api.Decode(r.Object, r.Revision); err != nil {
			return i18n.Errorf("%s: %w", r.Key, err)
		}
		return ctx.Err()
	})
	if err == nil && got != want {
		return i18n.Errorf("the backup has %d {object|objects}, but its manifest lists %d", got, want)
	}
	return err
}

func (t *testRestore) serveObjects(ctx context.Context, spec drill.Spec) error {
	part, _ := t.entry.Manifest.Part(ObjectsPart)
	programs, err := drill.Binaries(t.vault.Programs, cluster.Node{}, spec)
	if err = errors.Join(err, drill.CheckMemory(part.Plain.Size)); err != nil {
		return err
	}
	t.options.Say("loading the objects into a temporary API server")
	var r drill.Record
	if err := r.Run(ctx, spec, programs); err != nil {
		return err
	}
	for _, p := range r.Phases {
		switch {
		case p.Error == "":
		case p.Name != drill.ObjectsPhase: // this host or the binary is at fault, so the backup keeps its standing
			return i18n.Errorf("start a temporary API server: %s", p.Error)
		default:
			t.fail(ProofRestore, "why", p.Error)
			return nil
		}
	}
	t.proof.Level = int(datadir.L4)
	t.note(ProofServed, "objects", strconv.Itoa(r.Total()), "version", r.Version)
	if skipped := r.Uncounted(); len(skipped) > 0 {
		t.note(ProofUnserved, "resources", strings.Join(skipped, ", "))
	}
	return nil
}
