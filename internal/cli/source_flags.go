package cli

import (
	"errors"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// sourceHelp is the help paragraph that all commands with a SOURCE argument share.
const sourceHelp = `SOURCE is one of:
  PATH                 a snapshot file or a data dir, even one that was moved aside
  live                 the running etcd cluster
  vault:newest         the newest backup in the vault (or vault:ID)
  vault:newest@POINT   a point in the shipped log: @15:04:05, @REVISION, @end, or
                       @delete/namespaces/NAME for just before that deletion
  velero:FILE          a Velero backup
  survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH   data on one of the hosts`

// These flag usages are shared with `salvor snapshot diff`.
const (
	encryptionConfigUsage = "API server's EncryptionConfiguration file, to decrypt objects (default: the one in the backup or on the hosts)"
	sourceTargetUsage     = "read the backup from this target instead of those in salvor.yaml; may be repeated"
)

// sourceFlags holds the flags that locate and decrypt a source of Kubernetes objects.
type sourceFlags struct {
	vault   vaultFlags
	scratch scratchFlag
	wal     string
	options objects.Options
}

func (s *sourceFlags) addFlags(c *cobra.Command) {
	s.addLocationFlags(c)
	c.Flags().StringVar(&s.options.EncryptionConfig, "encryption-config", "", encryptionConfigUsage)
}

// addLocationFlags adds the flags that locate a source, but not --encryption-config.
func (s *sourceFlags) addLocationFlags(c *cobra.Command) {
	f := c.Flags()
	f.Int64Var(&s.options.Revision, "revision", 0, "read the data as of this revision, which must not be compacted (default: the newest)")
	f.StringArrayVar(&s.vault.targets, "target", nil, sourceTargetUsage)
	s.vault.addIdentity(c)
	addWALDir(c, &s.wal)
	s.scratch.add(c)
}

// openSource opens the named source of objects.
func (a *app) openSource(c *cobra.Command, name string, s *sourceFlags) (*objects.Source, error) {
	o, err := a.sourceOptions(s)
	if err != nil {
		return nil, err
	}
	return objects.Open(c.Context(), name, o)
}

// sourceOptions converts the flags into options for objects.Open.
func (a *app) sourceOptions(s *sourceFlags) (objects.Options, error) {
	if s.options.Revision < 0 {
		return objects.Options{}, usageError{i18n.Errorf("a revision must not be negative")}
	}
	o := s.options
	o.WALDir, o.Scratch, o.Fleet = s.wal, s.scratch.dir, a.workflow().Fleet
	o.Remark = func(line i18n.Text) { a.printNotice("%s", line) }
	o.Config = func() (cluster.Config, error) {
		cfg, err := a.vaultConfig(&s.vault)
		if errors.Is(err, fs.ErrNotExist) {
			err = i18n.WithHint(err, "run `salvor init` to create salvor.yaml, or pass --target and --identity to read a backup without it")
		}
		return cfg, err
	}
	return o, nil
}
