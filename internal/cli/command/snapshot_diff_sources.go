package command

import (
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// isFile reports whether a source name is a path. An existing file takes precedence over any other
// meaning of the name.
func isFile(name string) bool {
	if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return true
	}
	return objects.Parse(name).Kind == cluster.SourceFile
}

// source returns the source flags for one side of the comparison.
func (o diffOptions) source(wal string, revision int64) *flags.Source {
	return &flags.Source{Vault: o.vault, Scratch: o.scratch, WALDir: wal, Options: objects.Options{Revision: revision, EncryptionConfig: o.encryptionConfig, TokenFile: o.tokenFile}}
}

// diffSources compares the objects of any two sources. It decrypts them if keys are available.
func diffSources(sess *session.Session, c *cobra.Command, nameA, nameB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	left, err := o.source(o.walA, o.revA).Open(sess, c, nameA)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer left.Close()
	right, err := o.source(o.walB, o.revB).Open(sess, c, nameB)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer right.Close()
	return objects.Diff(c.Context(), left, right, visit)
}
