package command

import (
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
)

// recoveryPointFlags selects what to recover from: a candidate, or a point in the shipped log.
type recoveryPointFlags struct {
	source, at, before string
	revision           int64
}

func (m *recoveryPointFlags) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&m.source, "source", "", "recover from this `SOURCE` instead of the recommended one (see salvor diagnose)")
	f.StringVar(&m.at, "at", "", "restore the whole cluster to this `TIME`: 15:04, \"yesterday 15:04\", \"2026-01-02 15:04 UTC\", 2h or \"10 minutes ago\"")
	f.Int64Var(&m.revision, "revision", 0, "restore the whole cluster to this revision (see salvor backup timeline)")
	f.StringVar(&m.before, "before", "", "restore the whole cluster to just before a deletion: delete/namespaces/NAME or delete/RESOURCE/NAMESPACE/NAME")
}

// parse returns the source that the flags name, or the zero Source.
func (m recoveryPointFlags) parse(c *cobra.Command) (cluster.Source, error) {
	given, count := c.Flags().Changed, 0
	for _, isSet := range []bool{m.source != "", given("at"), given("revision"), given("before")} {
		if isSet {
			count++
		}
	}
	pointInTime := cluster.VaultSource(cluster.NewestBackup).At
	switch {
	case count > 1:
		return cluster.Source{}, exit.Usagef("--source, --at, --revision and --before are mutually exclusive")
	case given("revision") && m.revision < 1:
		return cluster.Source{}, exit.Usagef("--revision must be at least 1")
	case given("revision"):
		return pointInTime(strconv.FormatInt(m.revision, 10)), nil
	case given("before"):
		if _, err := pitr.ParseDeletion(m.before); err != nil {
			return cluster.Source{}, exit.Usagef("--before %w", err)
		}
		return pointInTime(m.before), nil
	case given("at") && m.at == "":
		return cluster.Source{}, exit.Usagef("--at must not be empty")
	case given("at"):
		t, err := flags.Time("at", m.at)
		return pointInTime(t.Format(time.RFC3339Nano)), err
	}
	return cluster.ParseSource(m.source), nil
}
