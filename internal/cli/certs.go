package cli

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// certsFlags are those of the list.
type certsFlags struct {
	failOn string
	budget time.Duration
}

func (a *app) certsCommand() *cobra.Command {
	var f certsFlags
	c := &cobra.Command{
		Use:   "certs",
		Short: "List every certificate: when it ends, who uses it, who must be restarted",
		Long: `Certs lists the certificates of the control plane on all hosts of salvor.yaml, with
nothing running too: files, kubeconfigs, the kubelets' own, CAs, and what each port
really shows. A program that has not loaded a renewed certificate is named. It
changes nothing. It exits with 3 if a certificate is not valid, ends within
--fail-on, cannot be read, or is not loaded. -o prometheus writes metrics.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	list := &cobra.Command{Use: "list", Short: "The same as `salvor certs`", Long: c.Long, Args: args(cobra.NoArgs)}
	for _, each := range []*cobra.Command{c, list} {
		each.Flags().StringVar(&f.failOn, "fail-on", "", "exit 3 also if a certificate ends within this time, such as 30d or 12h")
		each.Flags().DurationVar(&f.budget, "budget", workflow.DefaultBudget, "how long all machines together may take to answer")
		each.RunE = func(c *cobra.Command, _ []string) error { return a.listCerts(c, f) }
	}
	c.AddCommand(a.rekeyCommands()...)
	c.AddCommand(list, a.certsRenewCommand())
	return c
}

// timeSpan reads a time such as 30d, 12h or 1h30m.
func timeSpan(text string) (time.Duration, error) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		if n, err := strconv.ParseUint(days, 10, 16); err == nil {
			return time.Duration(n) * 24 * time.Hour, nil
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, i18n.Errorf("%q is no time: write it like 30d or 12h", text)
	}
	return d, nil
}

func (a *app) listCerts(c *cobra.Command, f certsFlags) error {
	if err := a.formats("text", "json", "prometheus"); err != nil {
		return err
	}
	if f.budget <= 0 {
		return usageError{i18n.Errorf("--budget %s: give a time such as 30s", f.budget)}
	}
	var within time.Duration
	if f.failOn != "" {
		d, err := timeSpan(f.failOn)
		if err != nil {
			return usageError{i18n.Errorf("--fail-on: %w", err)}
		}
		within = d
	}
	fleet, err := a.fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	machines := fleet.Certificates(c.Context(), f.budget)
	if err := c.Context().Err(); err != nil {
		return err
	}
	sum := sumOf(machines, within)
	switch a.output {
	case "json":
		err = report.JSON(a.out, "Certificates", certsDocument{machines, sum})
	case "prometheus":
		err = a.say("%s", metrics.Certificates(machines))
	default:
		err = a.showCerts(machines, sum, f.failOn)
	}
	if err != nil {
		return err
	}
	return sum.verdict()
}

// certsDocument lists the certificates of all hosts, in the order of salvor.yaml.
type certsDocument struct {
	Hosts []certs.Machine `json:"hosts"`
	// Summary counts over all hosts.
	Summary certsSum `json:"summary"`
}

// certsSum counts what there is.
type certsSum struct {
	Certificates int `json:"certificates"`
	Expired      int `json:"expired"`
	NotYetValid  int `json:"notYetValid"`
	// Ending are valid and end within --fail-on.
	Ending int `json:"ending"`
	// Restart are programs, each counted once a host.
	Restart int `json:"restart"`
	// Unread are files that are named and are not there, or are broken; Unseen are
	// hosts that did not answer, and files that may not be read.
	Unread int `json:"unread"`
	Unseen int `json:"unseen"`
	// First is when the first that is still valid ends.
	First time.Time `json:"first,omitzero"`
}

func sumOf(machines []certs.Machine, within time.Duration) certsSum {
	var s certsSum
	for _, m := range machines {
		if m.List == nil {
			if !m.Gone {
				s.Unseen++
			}
			continue
		}
		s.Restart += len(m.Restart())
		for _, u := range m.Unread {
			if u.Denied {
				s.Unseen++
			} else {
				s.Unread++
			}
		}
		for _, c := range m.Certificates {
			s.Certificates++
			state := m.State(c.Certificate, within)
			switch state {
			case pki.Expired:
				s.Expired++
			case pki.NotYetValid:
				s.NotYetValid++
			case pki.Expiring:
				s.Ending++
			}
			if (state == pki.Valid || state == pki.Expiring) && (s.First.IsZero() || c.NotAfter.Before(s.First)) {
				s.First = c.NotAfter
			}
		}
	}
	return s
}

func (s certsSum) verdict() error {
	switch {
	case s.Expired+s.NotYetValid+s.Ending+s.Restart+s.Unread > 0:
		return errFindings
	case s.Unseen > 0 || s.Certificates == 0:
		return workflow.ErrUnseen
	}
	return nil
}
