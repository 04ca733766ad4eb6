package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// salvageInput is a data dir or snapshot file from the command line.
type salvageInput struct {
	subject
	facts cluster.DataDir
}

// pairing is the db of one input with the WAL of the same or another input.
type pairing struct {
	source datadir.Source
	replay cluster.Replay
}

// salvaged is a snapshot that was made from what is left of data dirs.
type salvaged struct {
	datadir.Report
	ImageBytes []byte `json:"imageBytes,omitempty"` // the image's path where it is no UTF-8
	// DB and WAL are the files that were read.
	DB  string `json:"db"`
	WAL string `json:"walDir"`
	// Rejected are the data dirs and pairs that did not serve, with the reason.
	Rejected []string `json:"rejected,omitempty"`
	// Unused lists the inputs whose db has a higher revision than the snapshot.
	Unused []string `json:"unused,omitempty"`
}

func (a *app) snapshotSalvageCommand() *cobra.Command {
	var out, wal string
	var lastResort bool
	c := &cobra.Command{
		Use:   "salvage DIR... --to FILE",
		Short: "Make the best clean snapshot from one or several damaged data dirs",
		Long: `Salvage reads the data dirs of members of one cluster, takes the log that leads
furthest by (term, index) and a db that it goes on from, also of another member,
and replays it into a clean snapshot with a valid trailer. Nothing in the data
dirs is changed. The report lies beside the snapshot as FILE.json.

An input can also be a snapshot file. If the latest term lacks writes that another
input has applied, as after members went back to old disks, salvage prefers the
highest revision. It warns about every input with a higher revision than the result.

With --last-resort, and only where nothing else serves, the records of the keys
are collected page by page from a db whose tree is broken. Its report says what
is proven, what is only probable and what is missing, and the exit code is 3
unless everything is proven.

Example:
  salvor snapshot salvage /mnt/m1/etcd /mnt/m2/etcd --to /backup/salvaged.db

` + exitCodes,
		Args: args(cobra.MinimumNArgs(1)),
	}
	c.Flags().StringVar(&out, "to", "", "the snapshot file to write (must not exist)")
	c.Flags().BoolVar(&lastResort, "last-resort", false, "where no db holds, collect records from the pages of a broken one; what is only probable is told apart (exit code 3)")
	addWALDir(c, &wal)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		if out == "" {
			return usageError{i18n.Errorf("--to is missing: name the snapshot file to write")}
		}
		if wal != "" && len(list) > 1 {
			return usageError{i18n.Errorf("--wal-dir fits one data dir only")}
		}
		return a.salvage(c.Context(), list, wal, out, lastResort)
	}
	return c
}

func (a *app) salvage(ctx context.Context, dirs []string, wal, out string, lastResort bool) error {
	inputs, rejected, err := inspectInputs(ctx, dirs, wal)
	if err != nil {
		return err
	}
	pairs := pairings(inputs)
	if p, found := cluster.RankReplays(pairs, func(p pairing) cluster.Replay { return p.replay }); found {
		a.remark("%s: %v", p.replay.WAL.Path, cluster.ErrReverted)
	}
	for _, p := range pairs {
		r, err := datadir.Salvage(ctx, p.source, out, a.bytesProgress("salvage"))
		if err == nil {
			return a.showSalvaged(salvaged{r, cluster.Inexact(r.Image), p.source.DB, p.source.WALDir, rejected, a.warnOfUnused(inputs, r.Revision)})
		}
		if ctx.Err() != nil {
			return err
		}
		rejected = append(rejected, fmt.Sprintf("%s with %s: %v", p.source.DB, p.source.WALDir, err))
	}
	for _, r := range rejected {
		a.remark("rejected: %s", r)
	}
	if lastResort {
		return a.scavenge(ctx, pairs, out, rejected)
	}
	return i18n.WithHint(i18n.Errorf("no db and log of these data dirs belong together and hold"),
		"give the data dirs of all members, also damaged ones, or a snapshot; only when there is nothing else: --last-resort")
}

// inspectInputs reads each input, and describes the damage that it finds.
func inspectInputs(ctx context.Context, paths []string, wal string) (inputs []salvageInput, damage []string, err error) {
	for _, path := range paths {
		in := salvageInput{}
		if in.subject, err = newSubject(path, wal); err != nil {
			return nil, nil, err
		}
		if !in.dir {
			in.facts = snapshotAsDataDir(ctx, path)
		} else if in.facts, err = datadir.InspectFolder(ctx, in.path, in.wal, false); err != nil {
			return nil, nil, err
		}
		for _, x := range in.facts.Damage {
			damage = append(damage, fmt.Sprintf("%s: %s at byte %d: %s", x.File, x.Kind, x.Offset, x.What))
		}
		inputs = append(inputs, in)
	}
	return inputs, damage, nil
}

// snapshotAsDataDir describes a snapshot file for ranking. Its term is left out, because the
// cluster may have been restored since, and a restore starts again at term 1.
func snapshotAsDataDir(ctx context.Context, path string) cluster.DataDir {
	db, err := datadir.Head(ctx, path)
	db.Term = 0
	return cluster.DataDir{Path: path, DB: cluster.From(db, err)}
}

// pairings combines every db with every WAL.
func pairings(inputs []salvageInput) []pairing {
	var out []pairing
	for i, log := range inputs {
		if _, err := os.Stat(log.wal); err != nil {
			log.wal = "" // salvage the db alone
		}
		for j, db := range inputs {
			out = append(out, pairing{datadir.Source{DB: db.db, WALDir: log.wal}, cluster.Replay{DB: db.facts, WAL: log.facts, Own: i == j}})
		}
	}
	return out
}

// warnOfUnused warns about the inputs whose db has a higher revision than the result, and returns
// their paths. Such an input is damaged, or belongs to another cluster or history.
func (a *app) warnOfUnused(inputs []salvageInput, revision int64) (paths []string) {
	for _, in := range inputs {
		if db := in.facts.DB.Value; db.Revision > revision {
			a.remark("warning: %s has revision %d, but the result has only %d. To use that input, salvage it alone.", in.path, db.Revision, revision)
			paths = append(paths, in.path)
		}
	}
	return paths
}

func (a *app) showSalvaged(s salvaged) error {
	if a.output == "json" {
		return report.JSON(a.out, "SnapshotSalvage", s)
	}
	t := sheet{lang: a.spoken()}
	t.row("snapshot", "%s", s.Image)
	t.row("sha256", "%s", s.SHA256)
	t.row("size", "%s", i18n.Size(s.Bytes))
	t.row("revision", "%d, %d keys", s.Revision, s.Keys)
	if s.LogAlone != "" {
		t.row("from", "%s alone, which goes back to the first entry", s.WAL)
		t.row("not from", "%s: %s", s.DB, s.LogAlone)
	} else {
		t.row("from", "%s and %s", s.DB, orNone(s.WAL))
	}
	t.row("entries", "the db had applied %d; %d more from the log, to %d of term %d", s.DBIndex, s.Applied, s.LastIndex, s.LastTerm)
	t.row("proven", "up to entry %d, which the log knows as committed", max(s.DBIndex, min(s.Commit, s.LastIndex)))
	if s.AboveCommit > 0 {
		t.row("probable", "%d entries above it, which may have been acknowledged", s.AboveCommit)
	}
	if s.Membership > 0 || s.V2 > 0 {
		t.row("left out", "%d entries about members or versions, %d of the v2 API", s.Membership, s.V2)
	}
	for _, d := range s.Damage {
		t.row("DAMAGE", "%s: %s at byte %d: %s", d.Kind, d.File, d.Offset, d.What)
	}
	for _, r := range s.Rejected {
		t.row("found", "%s", r)
	}
	t.row("report", "%s.json", filepath.Clean(s.Image))
	return a.text("%s", t.String())
}
