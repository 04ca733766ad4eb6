package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

func (a *app) snapshotCheckCommand() *cobra.Command {
	o := datadir.CheckOptions{Decode: decodeObject}
	var level string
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
this version of Salvor supports.

` + exitCodesHelp,
		Example: `  # Check a snapshot, including every object in it
  salvor snapshot check /backup/etcd/snap.db --level L3`,
		Args: usageArgs(cobra.ExactArgs(1)),
	}
	addWALDir(c, &o.WALDir)
	f := c.Flags()
	f.StringVar(&level, "level", "L3", "highest level to check: L0, L1, L2, L3 or L4")
	f.StringVar(&o.SHA256, "sha256", "", "expected SHA-256 checksum of the whole file, for example from a manifest")
	f.StringVar(&o.Scratch, "scratch", "", "directory for the copy that L4 needs (default: the system's temporary directory)")
	f.BoolVar(&o.SkipHashCheck, "skip-hash-check", false, "accept a file without a sha256 trailer, such as a db copied from a data dir")
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.requireFormat("text", "json"); err != nil {
			return err
		}
		var err error
		if o.Level, err = datadir.ParseLevel(level); err != nil {
			return usageError{err}
		}
		s, err := newEtcdInput(list[0], o.WALDir)
		if err != nil {
			return err
		}
		r, err := datadir.Check(c.Context(), s.path, o)
		if err != nil {
			return err
		}
		if err := a.showCheck(r); err != nil {
			return err
		}
		if !r.Passed {
			return errFindings
		}
		return nil
	}
	return c
}

// decodeObject checks that a stored value is the Kubernetes object that its key implies.
func decodeObject(key, value []byte) (encrypted bool, err error) {
	o, err := kube.Decode(string(key), value)
	return o.Encoding == kube.Encrypted, err
}

func (a *app) showCheck(r datadir.CheckReport) error {
	if a.output == "json" {
		return report.JSON(a.out, "SnapshotCheck", r)
	}
	for _, x := range r.Rungs {
		line := fmt.Sprintf("%s  %-8s %s", x.Name, a.message("rung."+string(x.State)), a.message("rung."+x.Name, i18n.Recorded(x.What, x.WhatText)))
		if x.Note != "" {
			line = a.sprintf("%s: %s", line, i18n.Recorded(x.Note, x.NoteText))
		}
		if err := a.printLine("%s", line); err != nil {
			return err
		}
		for _, d := range x.Damage {
			at := ""
			if d.Offset >= 0 {
				at = a.message("rung.at", d.Offset)
			}
			if err := a.printLine("    %s: %s%s: %s", d.Kind, d.File, at, d.Explain()); err != nil {
				return err
			}
		}
	}
	if !r.Passed && !r.Damaged() {
		return a.printLine("%s", a.message("rung.not-proven", r.Path))
	}
	if !r.Passed {
		return a.printLine("%s", a.message("rung.not-whole", r.Path))
	}
	return a.printLine("%s", a.message("rung.whole", r.Path, r.Rungs[len(r.Rungs)-1].Name))
}
