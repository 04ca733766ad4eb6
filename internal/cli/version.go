package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/session"
)

// versionDocument identifies this build of Salvor.
type versionDocument struct {
	// Go is the version of Go that built it.
	Go string `json:"go"`
	// Platform is the operating system and architecture, such as "linux/amd64".
	Platform string `json:"platform"`
	Version  string `json:"version"`
}

func versionCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return nil }, // any other format prints text
		RunE: func(*cobra.Command, []string) error {
			if sess.UI.IsJSON() {
				return sess.UI.JSON("Version", versionDocument{runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, sess.BuildID()})
			}
			return sess.UI.Raw(fmt.Sprintf("salvor %s (%s, %s/%s)\n", sess.BuildID(), runtime.Version(), runtime.GOOS, runtime.GOARCH))
		},
	}
}
