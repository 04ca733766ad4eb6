package mistakes

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// Result is the outcome of a life.
type Result struct {
	Faults []Fault
	// Transcript has the events, Salvor's output and what the members served.
	Transcript string
}

// Breaks reports whether a rule was broken.
func (r Result) Breaks(rule string) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Rule == rule })
}

// Live runs a life on a new cluster, which ends with the test. The test fails only if the life cannot be run.
func Live(tb testing.TB, setup Setup, life Life) Result {
	tb.Helper()
	w := &world{hosts: newHosts(tb, setup), began: time.Now(), vault: map[string]writes{}, memory: memory{wanted: map[string]writes{}}}
	w.judge = newJudge(w.places, w.fail)
	w.create()
	if len(life) == 0 || life[len(life)-1].Do != doFollow {
		life = slices.Concat(life, Life{{Do: doFollow}})
	}
	for i, e := range life {
		w.event = i
		w.note("%d. %s", i, e)
		if w.do(e); w.result.Breaks(ruleReachable) {
			break
		}
	}
	w.result.Transcript = strings.ReplaceAll(w.transcript.String(), w.dir+"/", "")
	return w.result
}

// world is the state of a life.
type world struct {
	*hosts
	judge *judge

	began      time.Time
	event      int
	result     Result
	transcript strings.Builder

	// serving are the members that answered the last read. served and revision are from the first of them.
	serving  []int
	served   writes
	revision string

	points []point
	// vault has the writes in each backup and shipped log, which are encrypted and cannot be searched.
	vault    map[string]writes
	hasVault bool
	agent    *exec.Cmd
	memory   memory
}

// point is something that the operator can restore.
type point struct {
	source string
	has    writes
}

func (w *world) note(format string, args ...any) {
	fmt.Fprintf(&w.transcript, "[%5.1f s] %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

func (w *world) fail(rule, detail string) {
	w.note("FAULT: %s: %s", rule, detail)
	w.result.Faults = append(w.result.Faults, Fault{Rule: rule, Detail: strings.ReplaceAll(detail, w.dir+"/", ""), Event: w.event})
}

func (w *world) places() map[string]writes {
	places := w.judge.ledger.available(w.shell)
	maps.Copy(places, w.vault)
	return places
}

func (w *world) create() {
	w.configure("")
	each(everyMember(), w.start)
	for key, value := range DefaultObjects() {
		wait.Until(w.TB, "the default Kubernetes objects to be written", func() error { return w.put(0, key, value) })
	}
	w.observe(false, wait.StallLimit)
}

func (w *world) do(e Event) {
	switch e.Do {
	case doWrite:
		w.write()
	case doSnapshot:
		w.whileServing(w.snapshot)
	case doBackup:
		w.whileServing(w.backUp)
	case doShip:
		w.whileServing(w.ship)
	case doCopyDisks:
		w.copyDisks()
	case doCutPower:
		w.outage(e, "")
	case doLoseData:
		w.outage(e, `rm -rf "$DATA"`)
	case doLoseDisk:
		w.outage(e, `rm -rf "$DISK"; mkdir "$DISK"`)
	case doRevert:
		w.outage(e, `if [ -d "$COPY" ]; then rm -rf "$DISK"; cp -a --sparse=always "$COPY" "$DISK"; fi`)
	case doStart:
		w.startByHand()
	case doFollow:
		w.follow(e)
	default:
		w.operate(e)
	}
}

// electionTime is how long members get to serve when nobody has promised that they will. If it is too
// short, a life only has fewer writes.
const electionTime = 3 * time.Second

// observe waits until every running member serves, and shows the judge their data.
func (w *world) observe(bySalvor bool, patience time.Duration) {
	began := time.Now()
	var all writes
	for range wait.Attempts() {
		var running int
		all, running = w.readAll()
		waited := time.Since(began)
		if len(w.serving) == running || waited > patience || running < Members && waited > electionTime {
			break
		}
	}
	w.note("members %v serve %s", w.serving, all)
	if len(w.serving) > 0 {
		w.judge.serves(all, bySalvor)
	}
	if w.healthy() {
		w.judge.reverted = false
	}
}

// readAll returns the writes that any member serves. A member that disagrees with the first does not count as serving.
func (w *world) readAll() (all writes, running int) {
	all, w.serving = writes{}, nil
	for m := range Members {
		keys, revision, err := w.read(m)
		if err == nil || w.pid(m) != 0 {
			running++
		}
		if err != nil {
			continue
		}
		served := w.judge.ledger.in(keys)
		maps.Copy(all, served)
		if len(w.serving) == 0 {
			w.served, w.revision = served, revision
		}
		if maps.Equal(served, w.served) {
			w.serving = append(w.serving, m)
		}
	}
	return all, running
}

func (w *world) healthy() bool { return len(w.serving) == Members }

func (w *world) whileServing(do func(member int)) {
	if len(w.serving) > 0 {
		do(w.serving[0])
	}
}

// write is a client that knows nothing of any recovery.
func (w *world) write() {
	w.whileServing(func(m int) {
		each(w.serving, w.trimWAL) // now, when the files change anyway
		for range 3 {
			key, err := w.judge.ledger.writeWith(func(key, value string) error { return w.put(m, key, value) })
			if err != nil {
				w.note("a write failed: %v", err)
				break
			}
			w.judge.acknowledge(key, w.served)
		}
		w.observe(false, electionTime)
	})
}

func (w *world) snapshot(m int) {
	file := w.path(fmt.Sprintf("snapshots/%d.db", w.event))
	if _, err := w.shell(m, fmt.Sprintf("etcdctl snapshot save %q", file)); err != nil {
		w.note("%v", err)
		return
	}
	w.points = append(w.points, point{"snapshot:h0:" + file, maps.Clone(w.served)})
}

var (
	recipient = regexp.MustCompile(`age1\w+`)
	backupID  = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{8}`)
)

// createVault adds a vault to the configuration when the life first needs one.
func (w *world) createVault() {
	if w.hasVault {
		return
	}
	w.hasVault = true
	settings := fmt.Sprintf(`backup: {schedule: '0 0 1 1 *', absent: [/etc/kubernetes], stateDir: %q}
vault:
  targets: [{name: disk, dir: %q}]
  signingKey: %q
  identity: %q
  objectives: {copies: 1, media: 1, offsite: 0, offline: 0, survives: damaged-data}
  log: {every: 1s}
`, w.disk(0)+"/agent", w.path("vault"), w.path("signing.key"), w.path("recovery.key"))
	w.configure(settings)
	out := w.run(Event{}, "vault", "init", "--new-identity", w.path("recovery.key"))
	w.configure(fmt.Sprintf("%s  recipients: [%s]\n", settings, recipient.FindString(out.screen)))
}

func (w *world) backUp(int) {
	w.createVault()
	if out := w.run(Event{}, "backup", "--prove=false"); out.code == 0 {
		source := "vault:" + backupID.FindString(out.screen)
		w.vault[source] = maps.Clone(w.served)
		w.points = append(w.points, point{source, w.vault[source]})
	}
}

// ship gives the agent some time to ship what the cluster serves. The log counts as a copy only if it does.
func (w *world) ship(int) {
	if w.agent == nil {
		w.createVault()
		w.startAgent()
	}
	for pause := 2 * time.Second; pause < 10*time.Second; pause *= 2 {
		time.Sleep(pause)
		cmd, listing, _ := w.salvor("snapshot", "ls", "vault:newest", "-o", "json")
		if cmd.Run() == nil && maps.Equal(w.judge.ledger.in(listing.String()), w.served) {
			w.readAll() // the agent's own writes raise the revision
			w.note("the vault has revision %s", w.revision)
			shipped := maps.Clone(w.served)
			w.vault[fmt.Sprint("the log that was shipped at event ", w.event)] = shipped
			w.points = append(w.points, point{"vault:newest@" + w.revision, shipped})
			return
		}
	}
}

// startAgent starts the agent of the first host.
func (w *world) startAgent() {
	template, _, _ := w.salvor()
	w.agent = exec.Command(w.Salvor, "setup", "agent") // an agent may be silent for any time
	w.agent.Dir, w.agent.Env = template.Dir, template.Env
	w.check(child.Start(w.TB, w.agent))
	agent := w.agent
	w.Cleanup(func() { stop(agent) })
}

func stop(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have exited
	_ = cmd.Wait()
}

func (w *world) copyDisks() {
	signal := func(s syscall.Signal) {
		each(everyMember(), func(m int) { w.signal(m, s) })
		if w.agent != nil {
			_ = w.agent.Process.Signal(s) // it may have exited
		}
	}
	signal(syscall.SIGSTOP)
	each(everyMember(), func(m int) { w.must(m, `rm -rf "$COPY"; cp -a --sparse=always "$DISK" "$COPY"`) })
	signal(syscall.SIGCONT)
	w.observe(false, electionTime)
}

// outage kills members and runs a script on their hosts. The agent starts again by itself.
func (w *world) outage(e Event, script string) {
	members := e.Members
	if members == nil {
		members = everyMember()
	}
	hitsAgent := w.agent != nil && slices.Contains(members, 0)
	if hitsAgent {
		stop(w.agent)
	}
	each(members, w.kill)
	each(members, func(m int) { w.must(m, cmp.Or(script, "true")) })
	if hitsAgent {
		w.startAgent()
	}
	w.judge.outage(e.Do == doRevert)
	w.observe(false, electionTime)
}

func (w *world) startByHand() {
	for m := range Members {
		if _, err := os.Stat(w.dataDir(m) + "/member/wal"); err == nil && w.pid(m) == 0 {
			w.start(m)
		}
	}
	time.Sleep(100 * time.Millisecond) // for the processes to appear with their arguments
	w.observe(false, 2*electionTime)
}
