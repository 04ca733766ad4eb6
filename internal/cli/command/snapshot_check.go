package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func snapshotCheckCommand(sess *session.Session) *cobra.Command {
	o := datadir.CheckOptions{Decode: decodeObject, Boot: boot.HashKV}
	var level, tokenFile string
	c := &cobra.Command{
		Use:   "check PATH",
		Short: "Check the integrity of a snapshot, db file or data dir",
		Long: `Run the checks up to --level, and report each one:
  L0  file size and format
  L1  checksum
  L2  structure of every db page and of the WAL
  L3  every record, every value as the Kubernetes object that its key implies,
      and the metadata that etcd reads at startup
  L4  start a built-in etcd on a copy

The exit code is 3 if a level fails. L3 also fails for a db from a newer etcd than
this version of Salvor supports.`,
		Args: cobra.ExactArgs(1),
	}
	flags.AddWALDir(c, &o.WALDir)
	flags.AddTokenFile(c, &tokenFile)
	f := c.Flags()
	f.StringVar(&level, "level", "L3", "highest level to check: L0, L1, L2, L3 or L4")
	f.StringVar(&o.SHA256, "sha256", "", "expected SHA-256 checksum of the whole file, for example from a manifest")
	f.StringVar(&o.Scratch, "scratch", "", "directory for the copy that L4 needs (default: the system's temporary directory)")
	f.BoolVar(&o.SkipHashCheck, "skip-hash-check", false, "accept a file without a sha256 trailer, such as a db copied from a data dir")
	c.RunE = func(c *cobra.Command, args []string) error {
		var err error
		if o.Level, err = datadir.ParseLevel(level); err != nil {
			return exit.UsageError(err)
		}
		input, err := openInput(c.Context(), sess, args[0], sourceIn(o.WALDir, o.Scratch))
		if damage, ok := errors.AsType[*opener.DamageError](err); ok {
			r := datadir.CheckReport{Path: damage.Name, DB: damage.Name}
			r.Fail(datadir.L0, damage.Damage())
			showSnapshotCheck(sess.UI, r)
			return exit.ErrFindings
		}
		if err != nil {
			return err
		}
		defer input.Close()
		if err := input.CheckForm(); err != nil {
			return err
		}
		r, err := checkInput(c.Context(), input, o)
		if err != nil {
			return err
		}
		r.Fail(datadir.L0, input.DamagedOthers...)
		if len(input.DamagedOthers) > 0 {
			r.Path, _, _ = strings.Cut(args[0], "?") // the verdict is about all that it contains
			r.PathBytes = cluster.BytesIfInvalidUTF8(r.Path)
		}
		if tokenFile != "" && r.Passed {
			if err := checkToken(c.Context(), input, tokenFile); err != nil {
				return err
			}
			sess.UI.Noticef("the token in %s opens the bootstrap data", tokenFile)
		}
		showSnapshotCheck(sess.UI, r)
		return exit.IfFindings(!r.Passed, nil)
	}
	return c
}

func checkInput(ctx context.Context, input *opener.Input, o datadir.CheckOptions) (datadir.CheckReport, error) {
	r, err := datadir.Check(ctx, input.Path(), o)
	if err != nil {
		return r, input.Explain(err)
	}
	r.Path, r.PathBytes, r.DB = input.Name, cluster.BytesIfInvalidUTF8(input.Name), input.Rename(r.DB)
	for i, level := range r.Levels {
		level.Note, level.NoteText, level.Damage = input.Rename(level.Note), input.RenameText(level.NoteText), input.RenameDamage(level.Damage)
		r.Levels[i] = level
	}
	if input.ArchiveDamage != nil {
		r.Fail(datadir.L0, archiveDamage(input))
	} else if o.Level >= datadir.L1 && r.Levels[datadir.L1].State != datadir.LevelFailed && r.Trailer != cluster.TrailerGood {
		damage, err := input.Verify(ctx) // Check does not expect a checksum in a data dir, or a partial one
		if err != nil {
			return r, err
		}
		if damage != nil {
			r.Fail(datadir.L1, damage.Damage())
		}
	}
	return r, nil
}

func archiveDamage(input *opener.Input) cluster.Damage {
	return cluster.NewDamage(cluster.DamageDB, input.Name, -1, i18n.ErrorText(input.ArchiveDamage))
}

// checkToken fails unless a token file opens the input's bootstrap data.
func checkToken(ctx context.Context, input *opener.Input, tokenFile string) error {
	entries, err := datadir.ReadBootstrap(ctx, input.DB)
	if err == nil {
		_, err = objects.KeysFromToken(entries, tokenFile)
	}
	return err
}

// decodeObject checks that a stored value is the Kubernetes object that its key implies.
func decodeObject(key, value []byte) (encrypted bool, err error) {
	o, err := kube.Decode(string(key), value)
	return o.Encoding == kube.Encrypted, err
}

func showSnapshotCheck(ui *console.UI, r datadir.CheckReport) {
	ui.JSON("SnapshotCheck", r)
	for _, x := range r.Levels {
		line := fmt.Sprintf("%s  %-8s %s", x.Name, x.State.Text().In(ui.Language()), levelTitle(x.Name, i18n.Recorded(x.What, x.WhatText)).In(ui.Language()))
		if x.Note != "" {
			line = ui.Sprintf("%s: %s", line, i18n.Recorded(x.Note, x.NoteText))
		}
		ui.Linef("%s", line)
		for _, d := range x.Damage {
			at := ""
			if d.Offset >= 0 {
				at = ui.Sprintf(" at byte %d", d.Offset)
			}
			ui.Linef("    %s: %s%s: %s", d.Kind, d.File, at, d.Explain())
		}
	}
	wasRead := slices.ContainsFunc(r.Levels, func(x datadir.LevelResult) bool { return x.Level > datadir.L0 && x.State == datadir.LevelPassed })
	switch {
	case r.Passed && wasRead:
		ui.Linef("%s: intact (verified to level %s)", r.Path, r.Levels[len(r.Levels)-1].Name)
	case r.Damaged():
		ui.Linef("%s: NOT intact", r.Path)
	default:
		ui.Linef("%s: no damage found, but NOT verified as intact", r.Path)
	}
}

// levelTitle returns what a level checks. The IDs let a translation use a short name instead.
func levelTitle(name string, what i18n.Text) i18n.Text {
	switch name {
	case "L0":
		return i18n.New("rung.L0", "%s", what)
	case "L1":
		return i18n.New("rung.L1", "%s", what)
	case "L2":
		return i18n.New("rung.L2", "%s", what)
	case "L3":
		return i18n.New("rung.L3", "%s", what)
	case "L4":
		return i18n.New("rung.L4", "%s", what)
	}
	return what
}
