package command

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// SalvageDocument describes a snapshot that was salvaged from data dirs.
type SalvageDocument struct {
	datadir.Report
	ImageBytes []byte `json:"imageBytes,omitempty"` // the exact path of the image, if it is not valid UTF-8
	// DB and WAL are the files that were read.
	DB  string `json:"db"`
	WAL string `json:"walDir"`
	// Rejected lists the data dirs and db/WAL pairs that could not be used, with the reason.
	Rejected []string `json:"rejected,omitempty"`
	// Unused lists the inputs whose db has a higher revision than the snapshot.
	Unused []string `json:"unused,omitempty"`
}

// salvageOptions holds the flags of `salvor snapshot salvage`.
type salvageOptions struct {
	out, wal                  string
	lastResort, skipHashCheck bool
}

func snapshotSalvageCommand(sess *session.Session) *cobra.Command {
	var o salvageOptions
	c := &cobra.Command{
		Use:   "salvage DIR... --to FILE",
		Short: "Build the best possible snapshot from damaged data dirs",
		Long: `Read the data dirs of one cluster's members, and choose the WAL with the highest
(term, index) and a db that it continues, which may be another member's. Replay the
WAL on that db to produce a snapshot with a valid checksum. The data dirs are not
changed. A report is written next to the snapshot as FILE.json.

An input can also be a snapshot file. If the latest term lacks writes that another
input has applied, as after members were reverted to old disks, the highest revision
is preferred. You are warned about every input with a higher revision than the result.
An input that fails its checksum is used only with --skip-hash-check, and only if no
other is usable. The result is then unproven.

With --last-resort, if no db is usable, records are recovered page by page from a db
whose tree is damaged. The report then says which data is proven, which is only
probable and which is missing. The exit code is 3 unless all data is proven.`,
		Args: cobra.MinimumNArgs(1),
	}
	c.Flags().StringVar(&o.out, "to", "", "snapshot file to write (must not exist)")
	c.Flags().BoolVar(&o.lastResort, "last-resort", false, "if no db is usable, recover records from the pages of a damaged one; uncertain data is reported (exit code 3)")
	c.Flags().BoolVar(&o.skipHashCheck, "skip-hash-check", false, "use a source that fails its checksum; the result is unproven")
	flags.AddWALDir(c, &o.wal)
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.out == "" {
			return exit.Usagef("no output file specified: pass --to FILE")
		}
		if o.wal != "" && len(args) > 1 {
			return exit.Usagef("--wal-dir can only be used with a single data dir")
		}
		return salvage(c.Context(), sess, args, o)
	}
	return c
}

// salvage tries the db/WAL pairs of the inputs, best first, until one yields a snapshot.
func salvage(ctx context.Context, sess *session.Session, names []string, o salvageOptions) error {
	ui := sess.UI
	inputs, err := openSalvageInputs(ctx, sess, names, o)
	defer inputs.close()
	if err != nil {
		return err
	}
	rejected, pairs := inputs.findings, inputs.pairings(ui, o.skipHashCheck)
	var firstErr error
	for _, p := range pairs {
		r, err := datadir.Salvage(ctx, p.source, o.out, ui.BytesProgress(i18n.Textf("salvaging")))
		if err == nil {
			r.Damage = p.wal.RenameDamage(r.Damage)
			unused := warnOfUnused(ui, inputs.all, r.Revision)
			return showSalvaged(ui, SalvageDocument{r, cluster.BytesIfInvalidUTF8(r.Image), p.dbName(), p.walName(), i18n.Strings(rejected), unused}, rejected, p.unproven())
		}
		if ctx.Err() != nil || isOutputError(err, o.out) {
			return p.explain(err)
		}
		firstErr = cmp.Or(firstErr, p.explain(err))
		rejected = append(rejected, i18n.Textf("%s with %s: %v", p.dbName(), p.walName(), p.explain(err)))
	}
	if _, err := os.Lstat(o.out); err == nil && firstErr != nil && !o.lastResort {
		return firstErr // no pair was tried, because the output is from another source
	}
	for _, r := range rejected {
		ui.Noticef("rejected: %s", r)
	}
	if o.lastResort && len(pairs) > 0 {
		return recoverPages(ctx, ui, pairs, o.out, i18n.Strings(rejected))
	}
	if i := slices.IndexFunc(inputs.all, func(in *salvageInput) bool { return in.damage != nil }); i >= 0 && !o.skipHashCheck {
		return inputs.all[i].damage.Refusal()
	}
	return i18n.WithHint(i18n.Errorf("these data dirs contain no intact db and WAL that belong together"),
		"pass the data dirs of all members, including damaged ones, or a snapshot; if there is nothing else, try --last-resort")
}

// isOutputError reports whether the snapshot could not be written. That says nothing about the data, so no worse
// pair must be tried.
func isOutputError(err error, out string) bool {
	if _, tooSmall := errors.AsType[*durable.SpaceError](err); tooSmall || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return true
	}
	failed, ok := errors.AsType[*fs.PathError](err)
	return ok && (failed.Path == out || strings.HasPrefix(failed.Path, out+".") || failed.Path == filepath.Dir(out))
}

// warnOfUnused warns about the inputs whose db has a higher revision than the result, and returns
// their paths. Such an input is damaged, or belongs to another cluster or history.
func warnOfUnused(ui *console.UI, inputs []*salvageInput, revision int64) (paths []string) {
	for _, in := range inputs {
		if db := in.facts.DB.Value; db.Revision > revision {
			ui.Noticef("warning: %s has revision %d, but the result has only %d. To use that input, salvage it alone.", in.Name, db.Revision, revision)
			paths = append(paths, in.Name)
		}
	}
	return paths
}

func showSalvaged(ui *console.UI, s SalvageDocument, rejected []i18n.Text, unproven i18n.Text) error {
	if ui.IsJSON() {
		return ui.JSON("SnapshotSalvage", s)
	}
	sheet := console.Sheet{Lang: ui.OutputLanguage()}
	sheet.Row(i18n.Textf("snapshot"), "%s", s.Image)
	sheet.Row(i18n.Verbatim("sha256"), "%s", s.SHA256)
	sheet.Row(i18n.Textf("size"), "%s", i18n.Size(s.Bytes))
	sheet.Row(i18n.Verbatim("revision"), "%d, %d {key|keys}", s.Revision, s.Keys)
	if s.LogAlone != "" {
		sheet.Row(i18n.Textf("from"), "%s alone, which starts at the first entry", s.WAL)
		sheet.Row(i18n.Textf("not used"), "%s: %s", s.DB, i18n.Recorded(s.LogAlone, s.LogAloneText))
	} else {
		sheet.Row(i18n.Textf("from"), "%s and %s", s.DB, console.NameOrNone(s.WAL))
	}
	sheet.Row(i18n.Textf("entries"), "the db had applied %d; %d more replayed from the WAL, up to %d of term %d", s.DBIndex, s.Applied, s.LastIndex, s.LastTerm)
	switch {
	case !unproven.IsZero():
		sheet.Row(i18n.Textf("UNPROVEN"), "%s", unproven)
	case s.WAL == "":
		sheet.Row(i18n.Textf("proven"), "up to entry %d, which the db had applied; without a WAL, later writes are unknown", s.DBIndex)
	default:
		sheet.Row(i18n.Textf("proven"), "up to entry %d, which the WAL records as committed", max(s.DBIndex, min(s.Commit, s.LastIndex)))
	}
	if s.AboveCommit > 0 {
		sheet.Row(i18n.Textf("probable"), "%d later {entry|entries}, which may have been acknowledged", s.AboveCommit)
	}
	if s.Membership > 0 || s.V2 > 0 {
		sheet.Row(i18n.Textf("skipped"), "%d membership or version entries, %d v2 API entries", s.Membership, s.V2)
	}
	for _, d := range s.Damage {
		sheet.Row(i18n.Textf("DAMAGE"), "%s: %s at byte %d: %s", d.Kind, d.File, d.Offset, d.Explain())
	}
	for _, r := range rejected {
		sheet.Row(i18n.Textf("found"), "%s", r)
	}
	sheet.Row(i18n.Textf("report"), "%s", filepath.Clean(s.Image)+".json")
	return ui.Printf("%s", sheet.String())
}
