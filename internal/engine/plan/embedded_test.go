package plan_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// servers turns a world's members into k3s servers, and adds an agent. m2 and m3 are set to join m1.
func servers(w *stories.World) *stories.World {
	w = kubeadm(w).AsServers()
	w.Facts.Config.Kubernetes.LoadBalancer = ""
	w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: "worker", Distribution: cluster.K3s})
	for _, name := range []string{"m2", "m3"} {
		if _, ok := w.Facts.Member(name); ok {
			w.Server(name).Joins = "https://m1:6443"
		}
	}
	return w
}

func onlyServerM2Survives() *stories.World {
	return servers(stories.Serving().NoQuorum("m2").Gone("m1", "m3"))
}

func actionAt[T action.Action](t *testing.T, p plan.Plan, id plan.StepID) T {
	t.Helper()
	s, _ := p.Step(id)
	a, ok := s.Action.(T)
	if !ok {
		t.Fatalf("the plan has no step %s: %s", id, stepsLike(p, ""))
	}
	return a
}

// stepsLike returns the IDs of the steps that contain part.
func stepsLike(p plan.Plan, part string) string {
	var ids []string
	for _, s := range p.Steps {
		if strings.Contains(string(s.ID), part) {
			ids = append(ids, string(s.ID))
		}
	}
	return strings.Join(ids, " ")
}

func wantEqual(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func TestServersAreRebuilt(t *testing.T) {
	w := onlyServerM2Survives().OnSQLite("m1")
	w.Member("m3").Start.Value.Forced = []string{"/config.yaml"}
	p := kubePlan(t, w)
	inOrder(t, p, "check-token@hm2", "stop-member@m3", "salvage@m2", "build-member@m3", "set-aside@m1-sqlite-wal", "prepare-server@m1",
		"start-member@m2", "canary@m1", "await-api@hm2", "await-api@hm3", "restart-kubelet@worker", "await-nodes@hm2")
	inOrder(t, p, "stop-member@m3", "mend-start@m3", "prepare-server@m3")
	wantEqual(t, "the source waits for other stops", comesAfter(p, "stop-member@m2", "stop-member@m1"), false)
	wantEqual(t, "starts wait for each other", comesAfter(p, "start-member@m2", "start-member@m1"), false)
	wantEqual(t, "steps for parts", stepsLike(p, "-component")+stepsLike(p, "kubelet"), "restart-kubelet@worker restart-kubelet@worker-pods")
	wantEqual(t, "token steps", stepsLike(p, "token"), "check-token@hm2")
	wantEqual(t, "check", actionAt[action.CheckToken](t, p, "check-token@hm2"), action.CheckToken{Token: action.TokenRef{ID: stories.TokenID}, Member: "m2"})
	wantEqual(t, "reset", actionAt[action.CorrectStartup](t, p, "mend-start@m3").Reset, true)
	build := actionAt[action.BuildMember](t, p, "build-member@m3")
	wantEqual(t, "image", actionAt[action.PrepareServer](t, p, "prepare-server@m3").Image, build.Image)
	wantEqual(t, "passwords", build.Reregister, []string{"hm1", "hm3"})
	wantEqual(t, "keeps deleted Nodes", build.KeepNodes, true)
	wantEqual(t, "built by", p.Expect.BuiltBy, plan.StepID("build-member@m1"))
	wantEqual(t, "restarted", actionAt[action.AwaitNodes](t, p, "await-nodes@hm2").RestartedEarly, []string{"hm1", "hm2", "hm3"})
	wantEqual(t, "warnings", []bool{warns(p, "warning.node-passwords"), warns(p, "warning.token-overridden")}, []bool{true, false})
}

func TestServersAreRestoredFromASnapshot(t *testing.T) {
	w := servers(stories.Named("all-lost").World)
	p := kubePlan(t, w)
	inOrder(t, p, "check-image@hm1", "check-token@hm1", "stop-member@m2")
	wantEqual(t, "checked file", actionAt[action.CheckToken](t, p, "check-token@hm1").DB, p.Source.Path)
	wantEqual(t, "passwords", actionAt[action.BuildMember](t, p, "build-member@m1").Reregister, []string{"hm1", "hm2", "hm3", "worker"})

	w.Facts.Hosts[0].Snapshots[0].Hazards.Value.TokenIDs = []string{"rotated"}
	_, err := planFrom(w, "")
	wantError(t, "no token", err, "(token ID rotated); restore it from a backup")
	wantEqual(t, "refused", errors.Is(err, plan.ErrRefused), true)

	w.Server("m3").Tokens[0].ID = "rotated"
	p = kubePlan(t, w)
	inOrder(t, p, "export-token@hm3", "copy-files@hm2-token", "check-token@hm1")
	copied := action.TokenRef{ID: "rotated", File: actionAt[action.CopyFiles](t, p, "copy-files@hm1-token").To}
	wantEqual(t, "checked token", actionAt[action.CheckToken](t, p, "check-token@hm1").Token, copied)
	wantEqual(t, "copied token", actionAt[action.PrepareServer](t, p, "prepare-server@m1").Token, copied)
	wantEqual(t, "own token", actionAt[action.PrepareServer](t, p, "prepare-server@m3").Token, action.TokenRef{ID: "rotated"})
	wantEqual(t, "warnings", []bool{warns(p, "warning.token-copied"), warns(p, "warning.token-overridden")}, []bool{true, true})

	cleanup, err := plan.Cleanup(p, plan.Choices{Case: "case-2"})
	wantError(t, "cleanup", err, "")
	wantEqual(t, "deleted tokens", stepsLike(cleanup, "token"), "discard@export-token@hm3 discard@copy-files@hm1-token discard@copy-files@hm2-token")
	wantEqual(t, "deleted files", actionAt[action.Discard](t, cleanup, "discard@prepare-server@m1").Path, actionAt[action.PrepareServer](t, p, "prepare-server@m1").Aside)
}

func TestUnreadSourceUsesTheTokenThatItsServerSaved(t *testing.T) {
	w := onlyServerM2Survives()
	w.Member("m2").Hazards = cluster.Known[cluster.Hazards]{}
	w.Server("m2").Tokens[0].ID, w.Server("m1").Tokens = "mistyped", []cluster.ServerToken{{ID: "generated"}}
	p := kubePlan(t, w)
	wantEqual(t, "token", actionAt[action.CheckToken](t, p, "check-token@hm2").Token, action.TokenRef{ID: stories.TokenID})
	wantEqual(t, "steps", stepsLike(p, "token"), "export-token@hm2 copy-files@hm1-token check-token@hm2")
}

func TestTokenIsCheckedAfterTheSalvageOfADamagedDB(t *testing.T) {
	w := onlyServerM2Survives()
	d := diagnose.Diagnose(w.Facts)
	d.Candidates[0].NeedsPageRecovery = true
	p, err := plan.Build(w.Facts, d, choices())
	wantError(t, "plan", err, "")
	inOrder(t, p, "salvage@m2", "check-token@hm2", "build-member@m2")
	wantEqual(t, "checked file", actionAt[action.CheckToken](t, p, "check-token@hm2").DB, actionAt[action.Salvage](t, p, "salvage@m2").Out)
}

func TestServingSourceStopsLast(t *testing.T) {
	p, err := planFrom(servers(stories.Serving()), "survivor:m1", func(c *plan.Choices) { c.Rewind = true })
	wantError(t, "plan", err, "")
	inOrder(t, p, "stop-member@m2", "stop-member@m1", "salvage@m1")
	inOrder(t, p, "stop-member@m3", "stop-member@m1")
}

func TestServersThatAreNotRebuilt(t *testing.T) {
	for says, change := range map[string]func(*cluster.Known[cluster.NextStart]){
		"Rancher manages m3":  func(s *cluster.Known[cluster.NextStart]) { s.Value.Server.ManagedBy = "Rancher" },
		"external datastore":  func(s *cluster.Known[cluster.NextStart]) { s.Value.Server.Datastore = cluster.DatastoreExternal },
		"without k3s.service": func(s *cluster.Known[cluster.NextStart]) { s.Value.MissingFiles = []string{"k3s.service"} },
		"m3: not valid YAML":  func(s *cluster.Known[cluster.NextStart]) { *s = cluster.Unknown[cluster.NextStart]("not valid YAML") },
	} {
		w := onlyServerM2Survives()
		change(&w.Member("m3").Start)
		_, err := planFrom(w, "")
		wantError(t, says, err, says)
	}
}

func TestServerRejoins(t *testing.T) {
	for name, w := range map[string]*stories.World{
		"lost":          servers(stories.Serving().Gone("m1")),
		"empty cluster": servers(stories.Serving()).RestartedEmpty("m1"),
		"crashed empty": servers(stories.Serving()).CrashedEmpty("m1"),
		"SQLite":        servers(stories.Serving()).OnSQLite("m1"),
	} {
		w.Member("m1").Live.Value.Members.Value = []cluster.MemberEntry{{ID: 77, PeerURLs: []string{"https://m1:2380"}}}
		p := kubePlan(t, w)
		inOrder(t, p, "check-token@hm2", "stop-member@m1", "save-snapshot@m2", "set-aside@m1", "prepare-server@m1", "remove-member@m1",
			"reset-registration@m1", "start-member@m1", "promote-learner@m1", "canary@m1")
		a := actionAt[action.PrepareServer](t, p, "prepare-server@m1")
		wantEqual(t, name, []any{a.Joins, a.JoinURL, stepsLike(p, "stop"), stepsLike(p, "sqlite") != ""}, []any{true, "https://10.0.0.2:6443", "stop-member@m1", name == "SQLite"})
		wantEqual(t, name+": removed", actionAt[action.RemoveMember](t, p, "remove-member@m1").ID, cluster.ID('1'))
	}
}

func TestJoinURLIsReplacedOnlyIfItCannotWork(t *testing.T) {
	const first = "https://10.0.0.1:6443"
	for joins, want := range map[string]string{"https://m1:6443": "", "https://m2:6443": "", "https://balancer:6443/": "",
		"https://retired:6443": first, "https://m3.example.com:6443": first, "": first} {
		w := servers(stories.Serving().Gone("m3"))
		w.Server("m3").Joins = joins
		w.Server("m3").JoinsUnreachable = strings.Contains(joins, "retired")
		p := kubePlan(t, w)
		wantEqual(t, joins, []any{actionAt[action.PrepareServer](t, p, "prepare-server@m3").JoinURL, warns(p, "warning.join-url")}, []any{want, want != ""})
	}
	w := servers(stories.Serving().Gone("m1"))
	nodes := w.Facts.Config.Kubernetes.Nodes
	nodes[1].API, nodes[1].APIServer = "", cluster.Component{}
	wantEqual(t, "through an etcd-only server", actionAt[action.PrepareServer](t, kubePlan(t, w), "prepare-server@m1").JoinURL, nodes[2].API)
	w.Facts.Config.Kubernetes.Nodes = nil
	_, err := planFrom(w, "")
	wantError(t, "no API server", err, "no API server that it could join")
}

func TestServerThatStillVotesStopsAfterTheSnapshot(t *testing.T) {
	inOrder(t, kubePlan(t, servers(withDeletedFiles(stories.Serving(), "m3"))), "save-snapshot@m1", "stop-member@m3", "set-aside@m3")
}

func TestObstructedServersAreStarted(t *testing.T) {
	for name, w := range map[string]*stories.World{"stopped": stories.Serving().Dead("m2"), "stuck": silentFor(stories.Serving(), "m2", time.Second)} {
		p := kubePlan(t, servers(w).Obstructed("m2", cluster.ObstacleNewerFile))
		inOrder(t, p, "check-token@hm1", "stop-member@m2", "prepare-server@m2", "start-member@m2", "canary@m1")
		a := actionAt[action.PrepareServer](t, p, "prepare-server@m2")
		wantEqual(t, name, []any{a.Obstacles, a.Joins, a.Image, stepsLike(p, "stop")}, []any{[]string{"/k3s/server/newer-file"}, false, "", "stop-member@m2"})
		back := undone(t, p, w)
		wantEqual(t, name+": rollback", stepsLike(back, ""), "stop-member@m2 restore-server-files@m2 stop-member@m2-loose")
	}
}

func TestQuotaAlarmRestartsNoServer(t *testing.T) {
	p := kubePlan(t, servers(stories.Named("no-space").World))
	inOrder(t, p, "disarm-alarm@m1", "await-api@hm1")
	wantEqual(t, "steps", stepsLike(p, "-member")+stepsLike(p, "token"), "")
}

func TestRollbackCreatesNoEmptyCluster(t *testing.T) {
	w := onlyServerM2Survives()
	back := undone(t, kubePlan(t, w), w)
	inOrder(t, back, "stop-member@m2", "restore-server-files@m2", "put-in-place@m2", "start-member@m2")
	wantEqual(t, "started and enabled", []string{stepsLike(back, "start"), stepsLike(back, "loose"), stepsLike(back, "component")}, []string{"start-member@m2", "stop-member@m3-loose", ""})
	wantEqual(t, "warning", warns(back, "warning.undo-disabled"), true)

	w = servers(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	w.Member("m1").Start.Value.Forced = []string{"/config.yaml"}
	p := kubePlan(t, w)
	back = undone(t, p, w)
	wantEqual(t, "a first server with data", []any{stepsLike(back, "start"), warns(back, "warning.undo-reset")}, []any{"start-member@m1", true})
	back, err := plan.Rollback(p, w.Obstructed("m1", cluster.ObstacleTombstone).Facts, nil, choices())
	wantError(t, "rollback", err, "")
	wantEqual(t, "a first server that was removed", stepsLike(back, "@m1"), "stop-member@m1")
}

func TestUnsafeServerPlans(t *testing.T) {
	for says, change := range map[string]func(*plan.Plan){
		"start-member@m2 does not wait for any prepare-server": func(p *plan.Plan) { setNeeds(p, "start-member@m2", "prepare-server@m1") },
		"prepare-server@m2 does not wait for any stop-member":  func(p *plan.Plan) { setNeeds(p, "prepare-server@m2", "stop-member@m1") },
		"does not wait for any check-token":                    func(p *plan.Plan) { p.Steps[0].Action = action.CheckImage{} },
		"start-member@m2 does not wait for any put-in-place": func(p *plan.Plan) {
			setNeeds(p, "prepare-server@m2", "put-in-place@m2")
			setNeeds(p, "start-member@m2", "prepare-server@m2")
		},
		"would control one part": func(p *plan.Plan) { p.Steps = append(p.Steps, plan.Step{Host: "hm1", Action: action.RestartKubelet{}}) },
	} {
		p := kubePlan(t, onlyServerM2Survives())
		change(&p)
		wantError(t, says, p.Check(), says)
	}
}

func TestWritesBetweenTwoResetsAreNotDiscarded(t *testing.T) {
	w := stories.HealthyServers().ClusterReset("m1").ServerDown("m2", "m3")
	wantEqual(t, "writes lost after one reset", kubePlan(t, w).Loss.SeparateWrites, int64(0))
	disk := &w.Member("m1").Disk.Value
	disk.DB.Value.Revision, disk.DB.Value.ConsistentIndex = 591, 606
	disk.Log.Value.Writes, disk.Log.Value.Commit, disk.Log.Value.LastIndex = 590, 606, 606
	_, err := planFrom(w, "")
	wantEqual(t, "refused", errors.Is(err, plan.ErrRefused), true)
	wantEqual(t, "next", diagnose.Diagnose(w.Facts).Next, "salvor restore survivor:m1")
}

func TestTokenSavedByAnotherClusterIsNotUsedToJoin(t *testing.T) {
	for name, w := range map[string]*stories.World{
		"empty cluster": servers(stories.Serving()).RestartedEmpty("m1"),
		"SQLite":        servers(stories.Serving()).OnSQLite("m1"),
	} {
		w.Server("m1").Tokens = w.Server("m1").Tokens[1:]
		wantEqual(t, name, stepsLike(kubePlan(t, w), "token"), "export-token@hm2 copy-files@hm1-token check-token@hm2")
	}
}

func TestRollbackStartsAServerWhoseFilesWereNotRead(t *testing.T) {
	w := servers(stories.Serving())
	p, err := planFrom(w, "survivor:m2", func(c *plan.Choices) { c.Rewind = true })
	wantError(t, "plan", err, "")
	w.Member("m1").Disk = cluster.Unknown[cluster.DataDir]("timed out")
	wantEqual(t, "started", stepsLike(undone(t, p, w), "start"), "start-member@m1 start-member@m2 start-member@m3")
}
