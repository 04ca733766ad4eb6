package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// demoRunner runs failure scenarios, each on its own copy of a template cluster.
type demoRunner struct {
	sess *session.Session
	dir  string
	// cases is the directory for all cases. If it is empty, each scenario gets its own below dir.
	cases    string
	template *demo.Template
	quiet    bool
}

// runScenarioQuietly runs scenarios in dir on generated objects, without printing the recoveries. It
// removes each cluster before it starts the next. After an error, it returns the results so far.
func runScenarioQuietly(ctx context.Context, sess *session.Session, dir string, objects int, names []string) (results []ScenarioResult, err error) {
	s, err := newDemoRunner(ctx, sess, dir, demoOptions{scenario: "all", objects: objects})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.cleanUp(false)) }()
	for _, name := range names {
		r, err := s.runScenario(ctx, name)
		if err = cmp.Or(err, os.RemoveAll(filepath.Join(dir, name))); err != nil {
			return results, i18n.Errorf("run scenario %s: %w", name, err)
		}
		results = append(results, r)
	}
	return results, nil
}

func newDemoRunner(ctx context.Context, sess *session.Session, dir string, o demoOptions) (*demoRunner, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, i18n.Errorf("locate the salvor binary: %w", err)
	}
	s := &demoRunner{sess: sess, dir: dir, cases: o.cases, quiet: o.scenario == "all" || sess.UI.IsJSON()}
	s.progressf("creating three etcd members in %s with %d {object|objects} and %d {revision|revisions} …\n", dir, o.objects, 4*o.objects)
	s.template, err = demo.NewTemplate(ctx, filepath.Join(dir, "template"), []string{self, "demo-member"}, o.objects, 4*o.objects)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *demoRunner) progressf(format string, args ...any) {
	fmt.Fprint(s.sess.UI.Err, s.sess.UI.Sprintf(format, args...))
}

// cleanUp removes the clusters' data, unless keep is set. The cases remain.
func (s *demoRunner) cleanUp(keep bool) error {
	if keep {
		return nil
	}
	var err error
	for _, w := range demo.Scenarios() {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, w.Name)))
	}
	return errors.Join(err, s.template.Remove())
}

// warmUp is the number of writes that must be acknowledged before the failure. A quarter as many
// must be acknowledged after the recovery.
const warmUp = 200

// runScenario runs one scenario, from starting the cluster to comparing its data with the ledger.
func (s *demoRunner) runScenario(ctx context.Context, name string) (ScenarioResult, error) {
	result := ScenarioResult{Name: name}
	failure, err := demo.FindScenario(name)
	if err != nil {
		return result, err
	}
	c, err := s.startCluster(ctx, name, failure)
	if err != nil {
		return result, err
	}
	defer stopDemoCluster(c)
	writer, err := c.StartWriter(ctx)
	if err != nil {
		return result, err
	}
	defer writer.Stop()
	watcher, err := c.StartWatcher(ctx)
	if err != nil {
		return result, err
	}
	defer watcher.Stop()
	if err := writer.WaitAcked(ctx, warmUp); err != nil {
		return result, err
	}
	run := scenarioRun{demoRunner: s, cluster: c, writer: writer, watcher: watcher, result: &result}
	return result, run.run(ctx, failure)
}

// startCluster starts a copy of the template in the named subdirectory, configured for a failure.
func (s *demoRunner) startCluster(ctx context.Context, name string, failure demo.Scenario) (*demo.Cluster, error) {
	c, err := s.template.Copy(filepath.Join(s.dir, name))
	if err != nil {
		return nil, err
	}
	if failure.Tune != nil {
		err = failure.Tune(c)
	}
	if err == nil {
		err = c.Start(ctx)
	}
	if err != nil {
		stopDemoCluster(c)
		return nil, err
	}
	return c, nil
}

func stopDemoCluster(c *demo.Cluster) { _ = errors.Join(c.KillAll(), c.Close()) }

type scenarioRun struct {
	*demoRunner
	cluster   *demo.Cluster
	writer    *demo.Writer
	watcher   *demo.Watcher
	aftermath demo.Aftermath
	result    *ScenarioResult
}

// run causes the failure, recovers the cluster and fills in p.result.
func (p *scenarioRun) run(ctx context.Context, failure demo.Scenario) error {
	var err error
	if p.aftermath, err = failure.Do(ctx, p.cluster, p.writer); err != nil {
		return err
	}
	for _, n := range p.aftermath.Notes {
		p.progressf("  %s\n", n)
	}
	p.watcher.Mark()
	p.writer.ResetPause()
	began := time.Now()
	recoverErr := p.recover(ctx)
	p.result.RTOSeconds = time.Since(began).Seconds()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	problems := p.check(ctx, DemoExpectations()[failure.Name], recoverErr)
	p.result.passed, p.result.outcomeText = len(problems) == 0, i18n.Textf("passed")
	if !p.result.passed {
		p.result.outcomeText = i18n.Join(problems, "; ")
	}
	p.result.Outcome = p.result.outcomeText.String()
	return nil
}

// recover runs the same code as `salvor recover` on the broken cluster, including reading its
// salvor.yaml from disk.
func (p *scenarioRun) recover(ctx context.Context) error {
	path := filepath.Join(p.cluster.Dir(), "salvor.yaml")
	if _, err := config.Save(path, p.cluster.Config(), config.SaveOptions{}); err != nil {
		return err
	}
	ui := *p.sess.UI
	operator := session.Session{UI: &ui, Version: p.sess.Version, ConfigPath: path, StepHook: p.sess.StepHook}
	operator.Cases = cmp.Or(p.cases, filepath.Join(p.dir, "cases", p.result.Name))
	if p.quiet {
		operator.UI.Out, operator.UI.Err, operator.UI.Format = io.Discard, io.Discard, "text" // the case directory has the same information
	}
	operator.UI.SurviveHangup()
	cfg, err := operator.LoadConfig()
	if err != nil {
		return err
	}
	fleet, err := operator.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	approval, flag := caserun.Approval{Yes: true}, "--yes"
	if p.aftermath.Newer > 0 { // accept exactly the loss that the ledger shows
		approval = caserun.Approval{AcceptLoss: fmt.Sprint(p.aftermath.Newer)}
		flag = "--accept-loss " + approval.AcceptLoss
	}
	fmt.Fprintln(operator.UI.Err, "\n$ salvor recover", flag)
	err = recoverWith(ctx, &operator, fleet, approval)
	p.recordCase(operator.Cases)
	return err
}

// recordCase copies the path, diagnosis and predicted loss of the newest case into the result.
func (p *scenarioRun) recordCase(cases string) {
	entries, err := os.ReadDir(cases)
	if err != nil || len(entries) == 0 {
		return
	}
	newest, newestTime := entries[0].Name(), time.Time{}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.ModTime().After(newestTime) {
			newest, newestTime = e.Name(), info.ModTime()
		}
	}
	p.result.Case = filepath.Join(cases, newest)
	c, err := casefile.Directory{Dir: p.result.Case}.Load()
	if err != nil || c.Diagnosis == nil {
		return
	}
	p.result.Level, p.result.Scenario = c.Diagnosis.Level.String(), string(c.Diagnosis.Scenario)
	if c.Plan != nil {
		p.result.Announced = c.Plan.Loss.Revisions.Value
		if !c.Plan.Loss.Revisions.OK {
			p.result.Announced = -1
		}
	}
}
