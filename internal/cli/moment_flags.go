package cli

import (
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// momentFlags say what a recovery starts from: a candidate, or a moment of the shipped log.
type momentFlags struct {
	source, at, before string
	revision           int64
}

func (m *momentFlags) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&m.source, "source", "", "recover from this candidate instead of the recommended one (see diagnose)")
	f.StringVar(&m.at, "at", "", "put the whole cluster back to this time: 15:04:05, 2006-01-02T15:04:05Z, or how long ago (10m)")
	f.Int64Var(&m.revision, "revision", 0, "put it back to this revision (see timeline)")
	f.StringVar(&m.before, "before", "", "put it back to just before a deletion: delete/namespaces/NAME, delete/RESOURCE/NAMESPACE/NAME")
}

// parse returns the source that the flags name, or the zero Source.
func (m momentFlags) parse(c *cobra.Command) (cluster.Source, error) {
	given, n := c.Flags().Changed, 0
	for _, is := range []bool{m.source != "", given("at"), given("revision"), given("before")} {
		if is {
			n++
		}
	}
	moment := cluster.VaultSource(cluster.NewestBackup).At
	switch {
	case n > 1:
		return cluster.Source{}, usageError{i18n.Errorf("--source, --at, --revision and --before exclude each other")}
	case given("revision") && m.revision < 1:
		return cluster.Source{}, usageError{i18n.Errorf("--revision: revisions begin with 1")}
	case given("revision"):
		return moment(strconv.FormatInt(m.revision, 10)), nil
	case given("before"):
		if _, err := pitr.ParseDeletion(m.before); err != nil {
			return cluster.Source{}, usageError{i18n.Errorf("--before %w", err)}
		}
		return moment(m.before), nil
	case given("at") && m.at == "":
		return cluster.Source{}, usageError{i18n.Errorf("--at is empty")}
	case given("at"):
		t, err := timeFlag("at", m.at)
		return moment(t.Format(time.RFC3339Nano)), err
	}
	return cluster.ParseSource(m.source), nil
}

// timeFlag reads the time of a flag; one that was not given is zero.
func timeFlag(name, value string) (time.Time, error) {
	t, err := pitr.ParseTime(value, time.Now())
	if err != nil {
		return t, usageError{i18n.Errorf("--%s %w", name, err)}
	}
	return t, nil
}
