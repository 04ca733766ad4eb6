package agent_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// fakeVault records when backups were taken.
type fakeVault struct {
	mu       sync.Mutex
	made     []time.Time
	by       []string
	takes    time.Duration
	fails    int       // how many more backups fail
	unproven int       // how many of the newest backups are unproven
	hangs    chan bool // if set, a backup waits for it and ignores its context
	lacking  []string  // targets that receive no copy
	short    map[string]i18n.Text
	now      func() time.Time
}

type fakeWork struct {
	*fakeVault
	who string
}

func (h fakeWork) Newest(context.Context) (time.Time, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var newest time.Time
	for _, m := range h.made[:len(h.made)-min(h.unproven, len(h.made))] {
		if m.After(newest) && !m.After(h.now().Add(time.Minute)) {
			newest = m
		}
	}
	return newest, nil
}

func (h fakeWork) Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (agent.Outcome, error) {
	h.mu.Lock()
	if n := len(h.made) - 1; !due.IsZero() && h.unproven > 0 && n >= 0 && !h.made[n].Before(due) {
		h.unproven--
		defer h.mu.Unlock()
		return h.copied("proven"), nil
	}
	h.mu.Unlock()
	created := h.now()
	if h.hangs != nil {
		<-h.hangs
	}
	time.Sleep(h.takes)
	if fence != nil {
		if _, err := fence(ctx); err != nil {
			return agent.Outcome{}, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.fails > 0 {
		h.fails--
		return agent.Outcome{}, errors.New("the bucket is gone")
	}
	h.made, h.by = append(h.made, created), append(h.by, h.who)
	if h.unproven > 0 {
		return h.copied(created.Format("150405")), errors.New("no space for the test restore")
	}
	return h.copied(created.Format("150405")), nil
}

// copied returns the outcome of a backup. The caller holds the lock.
func (h fakeWork) copied(id string) agent.Outcome {
	m := agent.Outcome{Backup: id, Short: h.short, Lacking: map[string]i18n.Text{}}
	for _, name := range h.lacking {
		m.Lacking[name] = i18n.Verbatim("no answer")
	}
	return m
}

func (h fakeWork) Lacking(context.Context) (agent.Outcome, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.copied("newest"), nil
}

// slots returns the number of backups in each hour.
func (s *fakeVault) slots() map[int]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := map[int]int{}
	for _, m := range s.made {
		n[int(m.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))/time.Hour)]++
	}
	return n
}

type memoryStore struct{ r agent.SavedState }

func (m *memoryStore) Load() (agent.SavedState, error) { return m.r, nil }
func (m *memoryStore) Save(r agent.SavedState) error   { m.r = r; return nil }

func config(t *testing.T, s *fakeVault, who string) agent.Config {
	t.Helper()
	hourly, err := cron.Parse("0 * * * *")
	if err != nil {
		t.Fatal(err)
	}
	if s.now == nil {
		s.now = time.Now
	}
	return agent.Config{Cluster: "c", Who: who, Schedule: hourly, Work: fakeWork{s, who}, State: &memoryStore{}, Now: s.now, Log: logging.New(t.Output(), i18n.English, logging.Options{})}
}

// run runs agents for a duration.
func run(t *testing.T, d time.Duration, confs ...agent.Config) []*agent.Agent {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var wg sync.WaitGroup
	var all []*agent.Agent
	for _, c := range confs {
		a, err := agent.New(c)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, a)
		wg.Go(func() { _ = a.Run(ctx) }) // returns when ctx is done
	}
	wg.Wait()
	return all
}

func TestOneBackupPerDueTimeWithJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{takes: 7 * time.Minute}
		c := config(t, s, "a")
		c.Jitter = 10 * time.Minute
		run(t, 5*time.Hour+30*time.Minute, c)
		if got := fmt.Sprint(s.slots()); got != "map[0:1 1:1 2:1 3:1 4:1 5:1]" {
			t.Errorf("got backups by hour %s, want exactly one for each due time", got)
		}
		different := map[time.Duration]bool{}
		for _, m := range s.made {
			late := m.Sub(m.Truncate(time.Hour))
			different[late] = true
			if late > 10*time.Minute {
				t.Errorf("backup at %s is later than the jitter allows", m)
			}
		}
		if len(different) < 3 {
			t.Errorf("no jitter: %v", s.made)
		}
	})
}

func TestMissedBackupsAreCaughtUpOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(10*time.Hour + 20*time.Minute)
		s := &fakeVault{made: []time.Time{time.Now().Add(-7 * time.Hour)}}
		run(t, 30*time.Minute, config(t, s, "a"))
		if got := fmt.Sprint(s.slots()); got != "map[3:1 10:1]" {
			t.Errorf("got backups by hour %s, want exactly one for each due time", got)
		}
	})
}

func TestFailureAlertsOnceAndRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{fails: 5}
		var alerts []string
		c := config(t, s, "a")
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, fmt.Sprintf("%s after %d at %s", e.Event, e.Failures, e.At.Format("15:04")))
			return nil
		}
		a := run(t, 50*time.Minute, c)[0]
		want := []string{"failure after 1 at 00:00", "recovery after 5 at 00:31"} // 1+2+4+8+16 minutes
		if !slices.Equal(alerts, want) {
			t.Errorf("got alerts %q, want %q", alerts, want)
		}
		if err := a.Healthy(time.Now()); err != nil {
			t.Errorf("not healthy after the recovery: %v", err)
		}

		s.fails = 1 << 30
		store := &memoryStore{}
		c.State, alerts = store, nil
		time.Sleep(time.Hour)
		a = run(t, 3*time.Hour, c)[0]
		if len(alerts) != 1 || a.Healthy(time.Now()) == nil || !store.r.Notified {
			t.Errorf("got alerts %q, health %v, state %+v; want one alert, unhealthy and notified", alerts, a.Healthy(time.Now()), store.r)
		}
		if s.fails < 1<<30-10 {
			t.Errorf("tried %d times in 3 hours, want at most 10", 1<<30-s.fails)
		}
		run(t, 2*time.Hour, c) // after a restart, the alert is not repeated
		if len(alerts) != 1 {
			t.Errorf("got alerts %q, want one", alerts)
		}
		c.Notify = func(context.Context, notify.Event) error { return errors.New("connection refused") }
		s.fails, c.State = 2, &memoryStore{}
		run(t, time.Hour, c) // a webhook that is down must not stop backups
		if s.fails != 0 {
			t.Error("a webhook that is down stopped the agent")
		}
	})
}

// lease imitates an etcd lease.
type lease struct {
	mu   sync.Mutex
	held string
	down bool
}

func (l *lease) take(who string) func(context.Context) (agent.Lease, error) {
	return func(context.Context) (agent.Lease, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		switch {
		case l.down:
			return nil, errors.New("no quorum")
		case l.held != "":
			return nil, fmt.Errorf("%w: %s", agent.ErrTaken, l.held)
		}
		l.held = who
		return held{l, who}, nil
	}
}

type held struct {
	l   *lease
	who string
}

func (h held) Fence(context.Context) (time.Time, error) {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	if h.l.held != h.who {
		return time.Time{}, errors.New("the lease was lost")
	}
	return time.Now().Add(time.Minute), nil
}

func (h held) End(context.Context) error {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	if h.l.held == h.who {
		h.l.held = ""
	}
	return nil
}

func TestSeveralAgentsTakeOneBackup(t *testing.T) {
	for name, down := range map[string]bool{"with a lease": false, "without a quorum": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, l := &fakeVault{takes: time.Minute}, &lease{down: down}
				var confs []agent.Config
				for rank, who := range []string{"a", "b", "c"} {
					c := config(t, s, who)
					c.Acquire, c.Rank = l.take(who), rank
					confs = append(confs, c)
				}
				run(t, 6*time.Hour-time.Minute, confs...)
				if got := fmt.Sprint(s.slots()); got != "map[0:1 1:1 2:1 3:1 4:1 5:1]" {
					t.Errorf("backups by hour: %s by %v", got, s.by)
				}
			})
		})
	}
}

// The lease is taken away in the middle of a backup.
func TestBackupAbortsWhenLeaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := &fakeVault{takes: 10 * time.Minute}, &lease{}
		c := config(t, s, "a")
		c.Acquire = l.take("a")
		go func() { time.Sleep(5 * time.Minute); l.mu.Lock(); defer l.mu.Unlock(); l.held = "b" }()
		a := run(t, 12*time.Minute, c)[0]
		if len(s.made) != 0 || !strings.Contains(a.Status().LastError, "lease was lost") {
			t.Errorf("got backups %v and status %+v; want none and a lost lease", s.made, a.Status())
		}
	})
}

func TestClockSetBackLeavesNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var back time.Duration
		s := &fakeVault{}
		s.now = func() time.Time { return time.Now().Add(-back) }
		c := config(t, s, "a")
		time.Sleep(10 * time.Hour)
		run(t, 30*time.Minute, c)
		back = 3 * time.Hour
		before := len(s.made)
		run(t, 2*time.Hour, c)
		if made := len(s.made) - before; made < 2 || made > 3 {
			t.Errorf("%d backups in two hours after the clock was set back: %v", made, s.made)
		}
	})
}

func TestHealthMetricsAndWebhook(t *testing.T) {
	s := &fakeVault{fails: 1}
	c := config(t, s, "a")
	var mu sync.Mutex
	var got []notify.Event
	refuse := 1
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if refuse > 0 {
			refuse--
			http.Error(w, "later", http.StatusBadGateway)
			return
		}
		var e notify.Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		got = append(got, e)
	}))
	defer hook.Close()
	file := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(file, []byte(hook.URL+"/secret-path\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Notify = notify.Webhook(file, "")
	c.Metrics = metrics.NewExporter()
	var vault metrics.Set
	vault.Add("salvor_vault_ok", "", 1)
	c.Metrics.Publisher()(vault)
	a, err := agent.New(c)
	if err != nil {
		t.Fatal(err)
	}
	h := a.Handler()
	ask := func(path string) (int, string) {
		r := httptest.NewRecorder()
		h.ServeHTTP(r, httptest.NewRequest(http.MethodGet, path, nil))
		b, _ := io.ReadAll(r.Body)
		return r.Code, string(b)
	}
	if err := a.Once(t.Context()); err == nil {
		t.Fatal("Once succeeded, want an error")
	}
	for path, want := range map[string]int{"/healthz": http.StatusServiceUnavailable, "/readyz": http.StatusInternalServerError, "/metrics": http.StatusOK} {
		if code, text := ask(path); code != want || !strings.Contains(text, "failure") || strings.Contains(text, "the bucket is gone") {
			t.Errorf("%s: got %d %s, want %d without the error's text", path, code, text, want)
		}
	}
	if err := a.Once(t.Context()); err != nil {
		t.Fatal(err)
	}
	if code, text := ask("/healthz"); code != http.StatusOK {
		t.Errorf("/healthz: got %d %s, want 200", code, text)
	}
	if _, text := ask("/metrics"); !strings.Contains(text, "\nsalvor_agent_healthy 1\n") || !strings.HasSuffix(text, "salvor_vault_ok 1\n") {
		t.Errorf("metrics:\n%s", text)
	}
	for _, want := range []string{`salvor_agent_backups_total{result="failure"} 1`, `salvor_agent_backups_total{result="success"} 1`, "salvor_agent_backup_duration_seconds_count 1"} {
		if _, text := ask("/metrics"); !strings.Contains(text, want+"\n") {
			t.Errorf("the metrics lack %s:\n%s", want, text)
		}
	}
	if len(got) != 2 || got[0].Event != "failure" || got[1].Event != "recovery" || got[1].Backup == "" {
		t.Errorf("got events %+v, want a failure and a recovery", got)
	}
	hook.Close()
	if err := notify.Webhook(file, "")(t.Context(), notify.Event{}); err == nil || strings.Contains(err.Error(), "secret-path") {
		t.Errorf("got %v, want an error without the URL", err)
	}
}

func TestStateDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	f, err := agent.OpenDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := agent.OpenDir(dir); err == nil {
		t.Error("a second agent opened the locked directory")
	}
	want := agent.SavedState{LastSuccess: time.Unix(7, 0).UTC(), Failures: 3, Notified: true,
		Targets: map[string]agent.TargetAlert{"nas": {Since: time.Unix(5, 0).UTC(), Why: "down", Notified: true}}}
	if err := f.Save(want); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if f, err = agent.OpenDir(dir); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got, err := f.Load(); err != nil || !cmp.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if err := os.WriteFile(filepath.Join(dir, "agent.json"), []byte("{half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := f.Load(); err != nil || !cmp.Equal(got, agent.SavedState{}) {
		t.Errorf("corrupt state file: got %+v, %v; want the zero state", got, err)
	}
}

// A backup whose test restore cannot run is a failure. The agent soon retries the test restore, and
// does not take another backup.
func TestUnprovenBackupIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{unproven: 1}
		var alerts []string
		c := config(t, s, "a")
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, e.Event+" "+e.At.Format("15:04"))
			return nil
		}
		run(t, 50*time.Minute, c)
		if want := []string{"failure 00:00", "recovery 00:01"}; !slices.Equal(alerts, want) || len(s.made) != 1 {
			t.Errorf("got alerts %q and backups %v; want %q and one backup", alerts, s.made, want)
		}
	})
}

// One agent keeps failing. Its alert is resolved when another agent succeeds.
func TestAnotherAgentsSuccessResolvesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken, well := &fakeVault{fails: 1 << 30, now: time.Now}, &fakeVault{now: time.Now}
		var alerts []string
		c := config(t, broken, "a")
		c.Work = splitWork{fakeWork{well, "b"}, fakeWork{broken, "a"}}
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, e.Event)
			return nil
		}
		go func() {
			time.Sleep(20 * time.Minute)
			_, _ = fakeWork{well, "b"}.Backup(t.Context(), time.Time{}, nil)
		}()
		a := run(t, 50*time.Minute, c)[0]
		if want := []string{"failure", "recovery"}; !slices.Equal(alerts, want) || a.Healthy(time.Now()) != nil || a.Status().Failures != 0 {
			t.Errorf("got alerts %q and health %v; want %q and healthy", alerts, a.Healthy(time.Now()), want)
		}
	})
}

// splitWork reads from one vault and writes to another.
type splitWork struct{ sees, does fakeWork }

func (w splitWork) Newest(ctx context.Context) (time.Time, error)      { return w.sees.Newest(ctx) }
func (w splitWork) Lacking(ctx context.Context) (agent.Outcome, error) { return w.sees.Lacking(ctx) }
func (w splitWork) Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (agent.Outcome, error) {
	return w.does.Backup(ctx, due, fence)
}

// A backup that ignores its context must not keep the lease forever.
func TestHangingBackupReleasesLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := &fakeVault{hangs: make(chan bool)}, &lease{}
		var alerts []string
		c := config(t, s, "a")
		c.Acquire, c.Limit = l.take("a"), 2*time.Hour
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, e.Text)
			return nil
		}
		time.AfterFunc(5*time.Hour, func() { close(s.hangs) })
		run(t, 4*time.Hour, c)
		if len(alerts) != 1 || !strings.Contains(alerts[0], "timed out after 2h0m0s") || l.held != "" {
			t.Errorf("got alerts %q and lease holder %q; want one timeout and a free lease", alerts, l.held)
		}
		synctest.Wait()
		time.Sleep(2 * time.Hour) // the hanging backup returns meanwhile
		// If another agent holds the lease and produces no backup, the waiting agent sends an alert.
		l.mu.Lock()
		l.held, alerts = "b", nil
		l.mu.Unlock()
		c.State = &memoryStore{}
		run(t, 4*time.Hour, c)
		if len(alerts) != 1 || !strings.Contains(alerts[0], "another agent is already taking a backup") {
			t.Errorf("got alerts %q, want one about the other agent", alerts)
		}
	})
}
