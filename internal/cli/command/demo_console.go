package command

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/web/access"
)

// runDemoConsole breaks a cluster in dir, and serves a console for it until ctx ends.
func runDemoConsole(ctx context.Context, sess *session.Session, dir string, o demoOptions) error {
	sess.ConfigPath = filepath.Join(dir, "salvor.yaml")
	sess.Cases = flags.AbsolutePath(cmp.Or(o.cases, filepath.Join(dir, "cases")))
	runner, err := newDemoRunner(ctx, sess, dir, o)
	if err == nil {
		err = errors.Join(runner.serveFailure(ctx, o.scenario), runner.template.Remove())
	}
	if o.keep {
		return err
	}
	for _, name := range []string{"template", "cluster", "cases", "salvor.yaml"} { // --dir may have gained other files
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	if o.dir == "" {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

func (s *demoRunner) serveFailure(ctx context.Context, scenario string) error {
	failure, err := demo.FindScenario(scenario)
	if err != nil {
		return err
	}
	c, err := s.startCluster(ctx, "cluster", failure)
	if err != nil {
		return err
	}
	defer stopDemoCluster(c)
	s.progressf("taking a backup, test-restoring it and shipping the log …\n")
	agent, err := startDemoAgent(ctx, s.sess, c)
	if err != nil {
		return err
	}
	defer agent.stop()
	if err := s.causeIncident(ctx, c, agent, failure); err != nil {
		return err
	}
	s.progressf("\nDiagnose and recover the cluster in the browser, or in another terminal:\n  salvor recover --config %s --cases %s\n\n",
		cmdline.QuoteShell(s.sess.ConfigPath), cmdline.QuoteShell(s.sess.Cases))
	defer demo.KillRuns(s.sess.ConfigPath)
	return serveConsole(ctx, s.sess, consoleOptions{Endpoint: access.Endpoint{Address: access.DefaultAddress}, AllowActions: true, RepeatCases: true})
}

// causeIncident deletes a namespace and breaks the cluster, under writes. The writer then stops,
// because it would fill the disk of a demo that is left running.
func (s *demoRunner) causeIncident(ctx context.Context, c *demo.Cluster, agent *demoAgent, failure demo.Scenario) error {
	if err := agent.awaitLog(ctx); err != nil {
		return err
	}
	writer, err := c.StartWriter(ctx)
	if err != nil {
		return err
	}
	defer writer.Stop()
	if err := writer.WaitAcked(ctx, 2*warmUp); err != nil {
		return err
	}
	deleted, err := c.DeleteTeamNamespace(ctx)
	if err != nil {
		return err
	}
	s.progressf("  deleted the namespace %s with %d {object|objects}\n", demo.TeamNamespace, deleted)
	if err := writer.WaitAcked(ctx, 2*warmUp); err != nil {
		return err
	}
	aftermath, err := failure.Do(ctx, c, writer)
	if err != nil {
		return err
	}
	for _, n := range aftermath.Notes {
		s.progressf("  %s\n", n)
	}
	return nil
}
