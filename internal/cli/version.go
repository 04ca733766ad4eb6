package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
)

// versionDocument identifies this build of Salvor.
type versionDocument struct {
	// Go is the version of Go that built it.
	Go string `json:"go"`
	// Platform is the operating system and architecture, such as "linux/amd64".
	Platform string `json:"platform"`
	Version  string `json:"version"`
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  usageArgs(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			if a.output == "json" {
				return report.JSON(a.out, "Version", versionDocument{runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, a.buildID()})
			}
			_, err := fmt.Fprintf(a.out, "salvor %s (%s, %s/%s)\n", a.buildID(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
