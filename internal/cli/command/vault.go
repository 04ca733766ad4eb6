package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/vault"
)

// Vault returns `salvor vault`.
func Vault(sess *session.Session) *cobra.Command {
	var o flags.Vault
	c := &cobra.Command{
		Use:   "vault",
		Short: "List, verify, copy, prune and fetch backups",
		Long: `These commands work on all targets in salvor.yaml. On a host without salvor.yaml,
pass the targets with --target and the private key with --identity.

A target is one of:
  DIRECTORY
  host://HOST/PATH                    a directory on a host of the cluster
  s3://BUCKET[/PREFIX][?endpoint=URL] with keys from the environment
                                      (AWS_ACCESS_KEY_ID) or from credentials=FILE
  sftp://USER@HOST/PATH?identity=FILE&knownHosts=FILE`,
		Args: cobra.NoArgs,
	}
	f := c.PersistentFlags()
	o.AddFlags(c)
	f.StringVar(&o.SigningKey, "signing-key", "", "key file that signs backup manifests")
	c.AddCommand(vaultInitCommand(sess, &o), vaultListCommand(sess, &o), vaultStatusCommand(sess, &o), vaultGetCommand(sess, &o), putBackCommand(sess, &o), vaultCheckCommand(sess, &o),
		proveCommand(sess, &o), pruneCommand(sess, &o), holdCommand(sess, &o), vaultReleaseCommand(sess, &o), completeCommand(sess, &o), keyCommand(sess, &o))
	return c
}

// printVaultProblems writes the vault's problems to standard error, unless the output is JSON.
func printVaultProblems(ui *console.UI, problems []vault.Problem) {
	for _, p := range problems {
		ui.Progressf("%s", backup.ProblemText(p))
	}
}
