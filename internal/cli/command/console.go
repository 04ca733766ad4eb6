package command

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/web"
	"github.com/salvor-project/salvor/internal/web/access"
)

// consoleOptions are the settings of a console.
type consoleOptions struct {
	Endpoint     access.Endpoint
	AllowActions bool
	// RepeatCases adds --cases to the commands that the console shows and runs.
	RepeatCases bool

	fleetDir string
	identity string
}

// Console returns `salvor console`.
func Console(sess *session.Session) *cobra.Command {
	var o consoleOptions
	var find flags.Observe
	c := &cobra.Command{
		Use:   "console [DIR]",
		Short: "Show the cluster, its backups and its recoveries in a browser",
		Long: `Serve a web console for the cluster in salvor.yaml, or for all clusters whose
configurations are in DIR. It works while the cluster is down, and is read-only
without --allow-actions. Stopping it does not stop a running recovery.

The console prints a link that signs in one browser. For more links, press Enter
or send it SIGUSR1. From another machine, connect with "ssh -L", or use TLS.`,
		Args: cobra.MaximumNArgs(1),
	}
	f := c.Flags()
	f.BoolVar(&o.AllowActions, "allow-actions", false, "allow making and approving plans in the browser")
	f.StringVar(&o.Endpoint.Address, "listen", access.DefaultAddress, "`ADDRESS` to listen on: HOST:PORT or unix:PATH; port 0 selects a free port")
	f.StringArrayVar(&o.Endpoint.AllowHosts, "allow-host", nil, "also accept requests for this host `NAME`; may be repeated")
	f.StringVar(&o.Endpoint.CertFile, "tls-cert", "", "PEM `FILE` with the TLS certificate; required except on loopback or a Unix socket")
	f.StringVar(&o.Endpoint.KeyFile, "tls-key", "", "PEM `FILE` with the private key of --tls-cert")
	find.AddClusterFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.Endpoint.Validate(); err != nil {
			return exit.UsageError(err)
		}
		o.identity = find.Identity()
		if err := checkIdentity(o.identity); err != nil {
			return exit.UsageError(err)
		}
		switch {
		case len(args) == 0:
			if err := find.UseFile(c.Context(), sess); err != nil {
				return err
			}
		case c.Flags().Changed("config") || find.SelectsCluster():
			return exit.Usagef("DIR cannot be combined with the flags for one cluster, such as --config or --host")
		default:
			o.fleetDir = flags.AbsolutePath(args[0])
		}
		o.RepeatCases = c.Flags().Changed("cases")
		return serveConsole(c.Context(), sess, o)
	}
	return c
}

// checkIdentity reports a wrong --identity now, rather than on the first page that needs the key.
func checkIdentity(path string) error {
	if path == "" {
		return nil
	}
	if info, err := os.Stat(backup.Expand(path)); err == nil && !info.Mode().IsRegular() {
		return i18n.Errorf("--identity %s must be a regular file, because the console reads it repeatedly", path)
	}
	if _, err := backup.ReadSecret(path); err != nil {
		return i18n.Errorf("read --identity: %w", err)
	}
	return nil
}

// serveConsole runs a console until ctx ends.
func serveConsole(ctx context.Context, sess *session.Session, o consoleOptions) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	clusters, err := openClusters(sess, o)
	if err != nil {
		return err
	}
	listener, err := o.Endpoint.Listen(ctx)
	if err != nil {
		return err
	}
	defer listener.Close()
	options := web.Options{Version: sess.Version, FleetDir: o.fleetDir, Home: clusters.home.ID, Cluster: clusters.find, Errors: sess.UI.Err}
	if lang := sess.UI.Language(); lang != i18n.English { // English is also the locale of most servers
		options.Lang = lang
	}
	server := web.NewServer(listener, options)
	requests := linkRequests(ctx, sess.UI)
	if err := printLinks(sess.UI, server, o.AllowActions); err != nil {
		return err
	}
	printInstructions(sess.UI, listener)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(clusters.context(ctx)) }()
	for {
		select {
		case err := <-ended:
			return err
		case <-requests:
			_ = printLinks(sess.UI, server, o.AllowActions) // the sessions continue, and the UI remembers the error
		}
	}
}
