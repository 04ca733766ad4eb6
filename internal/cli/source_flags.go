package cli

import (
	"errors"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// sourceHelp tells how a source of objects is named, wherever one is.
const sourceHelp = `SOURCE is a snapshot file, a data dir (also one that a recovery has set aside),
vault:newest or vault:ID for a sealed backup, live for the etcd that runs, or
velero:FILE for a backup of Velero. Where the log is shipped, vault:newest@MOMENT
is any moment: @15:04:05, @REVISION, @delete/namespaces/NAME (just before) or @end.
survivor:MEMBER, snapshot:HOST:PATH and copy:HOST:PATH are read from their hosts.`

// sourceFlags are what the commands that read objects know of their source.
type sourceFlags struct {
	vault   vaultFlags
	scratch scratchFlag
	wal     string
	options objects.Options
}

func (s *sourceFlags) addFlags(c *cobra.Command) {
	s.addPlace(c)
	c.Flags().StringVar(&s.options.EncryptionConfig, "encryption-config", "", "file with the API server's encryption keys (default: the backup's own, or the machines')")
}

// addPlace adds the flags that find a source, without those that open what is encrypted.
func (s *sourceFlags) addPlace(c *cobra.Command) {
	f := c.Flags()
	f.Int64Var(&s.options.Revision, "revision", 0, "as it was at this revision, back to the last compaction (default: the newest)")
	f.StringArrayVar(&s.vault.targets, "target", nil, "find the backup on this target, in the place of those of salvor.yaml; may be repeated")
	s.vault.addIdentity(c)
	addWALDir(c, &s.wal)
	s.scratch.add(c)
}

// open opens a source and says what it is.
func (a *app) openSource(c *cobra.Command, name string, s *sourceFlags) (*objects.Source, error) {
	o, err := a.sourceOptions(s)
	if err != nil {
		return nil, err
	}
	return objects.Open(c.Context(), name, o)
}

// sourceOptions turns the flags into what opens a source.
func (a *app) sourceOptions(s *sourceFlags) (objects.Options, error) {
	if s.options.Revision < 0 {
		return objects.Options{}, usageError{i18n.Errorf("a revision is not negative")}
	}
	o := s.options
	o.WALDir, o.Scratch, o.Fleet = s.wal, s.scratch.dir, a.workflow().Fleet
	o.Remark = func(line string) { a.remark("%s", line) }
	o.Config = func() (cluster.Config, error) {
		cfg, err := a.vaultConfig(&s.vault)
		if errors.Is(err, fs.ErrNotExist) {
			err = i18n.WithHint(err, "`salvor init` writes salvor.yaml; a backup is found without it with --target and --identity")
		}
		return cfg, err
	}
	return o, nil
}
