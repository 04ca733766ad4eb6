package flags

import (
	"errors"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// SourceHelp is the help paragraph that all commands with a SOURCE argument share.
const SourceHelp = `SOURCE is one of:
  PATH                 a snapshot or a data dir, also compressed, archived or in a directory
                       of backups; - reads standard input
  s3://BUCKET/KEY      a snapshot in S3, or the newest in s3://BUCKET/PREFIX/
  live                 the running etcd cluster
  vault:newest         the newest intact backup, plus the log shipped after it
  vault:last-backup    that backup, without the shipped log
  vault:ID             one backup, without the shipped log
  vault:newest@POINT   a point in the shipped log: @15:04:05, @REVISION, @end, or
                       @delete/namespaces/NAME for just before that deletion
  velero:FILE          a Velero backup
  survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH   data on one of the hosts`

// These flag usages are shared with `salvor snapshot diff`.
const (
	EncryptionConfigUsage = "API server's EncryptionConfiguration file, to decrypt objects (default: the one in the backup or on the hosts)"
	SourceTargetUsage     = "read the backup from this target instead of those in salvor.yaml; may be repeated"
)

// Source holds the flags that locate and decrypt a source of Kubernetes objects.
type Source struct {
	Vault   Vault
	Scratch Scratch
	WALDir  string
	Options objects.Options
	// writes is false for a command that only shows data, and so only warns of damage.
	writes bool
}

// AddFlags adds all flags of a source to c.
func (s *Source) AddFlags(c *cobra.Command) {
	s.AddLocationFlags(c)
	c.Flags().StringVar(&s.Options.EncryptionConfig, "encryption-config", "", EncryptionConfigUsage)
	AddTokenFile(c, &s.Options.TokenFile)
}

// AddSkipHashCheck adds --skip-hash-check to a command that writes the source's data. Without that flag, a
// damaged source is refused.
func (s *Source) AddSkipHashCheck(c *cobra.Command) {
	s.writes = true
	c.Flags().BoolVar(&s.Options.AllowDamage, "skip-hash-check", false, "use a source that fails its checksum; the result is unproven")
}

// AddTokenFile adds --token-file.
func AddTokenFile(c *cobra.Command, to *string) {
	c.Flags().StringVar(to, "token-file", "", "`FILE` with the server token of k3s or RKE2, which decrypts the keys in a snapshot")
}

// AddLocationFlags adds the flags that locate a source, but not those that decrypt it.
func (s *Source) AddLocationFlags(c *cobra.Command) {
	f := c.Flags()
	f.Int64Var(&s.Options.Revision, "revision", 0, "read the data as of this revision, which must not be compacted (default: the newest)")
	f.StringArrayVar(&s.Vault.Targets, "target", nil, SourceTargetUsage)
	s.Vault.AddIdentity(c)
	AddWALDir(c, &s.WALDir)
	s.Scratch.Add(c)
}

// Open opens the named source of objects.
func (s *Source) Open(sess *session.Session, c *cobra.Command, name string) (*objects.Source, error) {
	o, err := s.OpenOptions(sess)
	if err != nil {
		return nil, err
	}
	return objects.Open(c.Context(), name, o)
}

// OpenOptions converts the flags into options for objects.Open.
func (s *Source) OpenOptions(sess *session.Session) (objects.Options, error) {
	if s.Options.Revision < 0 {
		return objects.Options{}, exit.Usagef("a revision must not be negative")
	}
	o := s.Options
	o.WALDir, o.Scratch, o.Fleet = s.WALDir, s.Scratch.Dir, sess.Workflow().Fleet
	o.Stdin, o.AllowDamage = sess.UI.In, o.AllowDamage || !s.writes
	o.Remark = func(line i18n.Text) { sess.UI.Noticef("%s", line) }
	o.Config = func() (cluster.Config, error) {
		cfg, err := s.Vault.Config(sess)
		if errors.Is(err, fs.ErrNotExist) {
			err = i18n.WithHint(err, "run `salvor setup init` to create salvor.yaml, or pass --target and --identity to read a backup without it")
		}
		return cfg, err
	}
	return o, nil
}

// Scratch is the --scratch flag, which several commands share.
type Scratch struct{ Dir string }

// Add adds the flag to c.
func (f *Scratch) Add(c *cobra.Command) {
	c.Flags().StringVar(&f.Dir, "scratch", "", "directory for temporary copies, such as an extracted snapshot (default: the system's temporary directory)")
}

// AddWALDir adds --wal-dir.
func AddWALDir(c *cobra.Command, to *string) {
	c.Flags().StringVar(to, "wal-dir", "", "WAL directory, if it is outside the data dir")
}
