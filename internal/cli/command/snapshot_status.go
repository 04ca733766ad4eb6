package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func snapshotStatusCommand(sess *session.Session) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "status FILE",
		Short: "Print the same output as \"etcdutl snapshot status\", for existing scripts",
		Long: `Print the hash, revision, number of keys, size and storage version in etcdutl's
formats. A wrong sha256 trailer causes only a warning, and other damage that still
decodes is missed. To find out whether a file is intact, use "salvor snapshot check".
For a data dir, only the db is read, and the WAL is ignored.`,
		Args: cobra.ExactArgs(1),
	}
	c.Flags().StringVarP(&format, "write-out", "w", "simple", "output format: simple, table, json or fields")
	c.RunE = func(c *cobra.Command, args []string) error {
		if sess.UI.IsJSON() && !c.Flags().Changed("write-out") {
			format = "json"
		}
		write, ok := snapshotStatusFormats()[format]
		if !ok {
			return exit.Usagef("unsupported --write-out %s: use one of simple, table, json, fields", format)
		}
		input, err := openInput(c.Context(), sess, args[0], flags.Source{})
		if err != nil {
			return err
		}
		defer input.Close()
		if _, err := input.Accept(c.Context(), true); err != nil {
			return err
		}
		st, err := datadir.StatusOf(c.Context(), input.DB)
		if err != nil {
			return i18n.WithHint(input.Explain(err), "run `salvor snapshot check %s` for details", cmdline.QuoteShell(args[0]))
		}
		return sess.UI.Raw(cluster.Printable(write(st)))
	}
	return c
}

// snapshotStatusFormats returns printers that match etcdutl's (etcdutl/etcdutl/printer*.go).
func snapshotStatusFormats() map[string]func(datadir.Status) string {
	return map[string]func(datadir.Status) string{
		"simple": func(s datadir.Status) string { return strings.Join(snapshotStatusRow(s), ", ") + "\n" },
		"table":  func(s datadir.Status) string { return snapshotStatusTable(snapshotStatusRow(s)) },
		"json": func(s datadir.Status) string {
			b, _ := json.Marshal(s) // cannot fail for plain numbers and strings
			return string(b) + "\n"
		},
		"fields": func(s datadir.Status) string {
			return fmt.Sprintf("\"Hash\" : %d\n\"Revision\" : %d\n\"Keys\" : %d\n\"Size\" : %d\n\"Version\" : %s\n",
				s.Hash, s.Revision, s.TotalKey, s.TotalSize, s.Version)
		},
	}
}

func snapshotStatusRow(s datadir.Status) []string {
	return []string{
		fmt.Sprintf("%x", s.Hash), fmt.Sprint(s.Revision), fmt.Sprint(s.TotalKey),
		humanize.Bytes(uint64(s.TotalSize)), s.Version,
	}
}

// snapshotStatusTable draws the same table as etcdutl 3.7.
func snapshotStatusTable(row []string) string {
	head := []string{"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"}
	lines := make([]strings.Builder, 5) // top border, heading, rule, values, bottom border
	for i := range head {
		width := max(utf8.RuneCountInString(head[i]), utf8.RuneCountInString(row[i]))
		bar := strings.Repeat("─", width+2)
		edge := [][2]string{{"┌", "┬"}, {"│", "│"}, {"├", "┼"}, {"│", "│"}, {"└", "┴"}} // left of the first column, and of the others
		padding := width - len(head[i])
		cells := []string{
			bar, " " + strings.Repeat(" ", padding/2) + head[i] + strings.Repeat(" ", padding-padding/2) + " ",
			bar, " " + strings.Repeat(" ", width-len(row[i])) + row[i] + " ", bar,
		}
		for n := range lines {
			lines[n].WriteString(edge[n][min(i, 1)] + cells[n])
		}
	}
	end := []string{"┐", "│", "┤", "│", "┘"}
	var out strings.Builder
	for n := range lines {
		out.WriteString(lines[n].String() + end[n] + "\n")
	}
	return out.String()
}
