package cli

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/salvor-project/salvor/test/wait"
)

// busyCluster has two teams with the same objects, and Kubernetes' controllers.
type busyCluster struct {
	apiFixture
	get    func(path string, into any)
	helm   string
	random *rand.Rand
	teams  [2]string
	// counter makes each value new, and story has what was done so far.
	counter int
	story   []string
}

const busyClaimSpec = "{accessModes: [ReadWriteOnce], storageClassName: disk, resources: {requests: {storage: 1Gi}}}"

func busyWorkload(kind, name, spec string) string {
	if kind == "StatefulSet" {
		spec += "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: data}, spec: " + busyClaimSpec + "}], "
	}
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: %s
metadata: {name: %[2]s}
spec: {%[3]s selector: {matchLabels: {app: %[2]s}},
  template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: main, image: first, envFrom: [{secretRef: {name: %[2]s, optional: true}}]}]}}}
`, kind, name, spec)
}

func busyAutoscaler(kind, name string) string {
	return fmt.Sprintf("---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: %[2]s}, "+
		"spec: {minReplicas: 1, maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: %[1]s, name: %[2]s}}}\n", kind, name)
}

func (c *busyCluster) writeChart() {
	check(c.TB, os.MkdirAll(c.at("chart/templates"), 0o700))
	check(c.TB, errors.Join(os.WriteFile(c.at("chart/Chart.yaml"), []byte("{apiVersion: v2, name: site, version: 1.0.0}"), 0o600),
		os.WriteFile(c.at("chart/templates/all.yaml"), []byte(busyWorkload("StatefulSet", "site", "replicas: {{.Values.replicas}},")+`---
apiVersion: v1
kind: ConfigMap
metadata: {name: site}
data: {mode: "{{.Values.mode}}"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: "site-{{.Values.mode}}"}
`), 0o600)))
}

// found creates a team's objects. As Helm 4 does, it applies them server-side, and leaves the replicas to the autoscalers.
func (c *busyCluster) found(team string) {
	c.kubectl("create namespace " + team)
	c.apply("---\n{apiVersion: v1, kind: Secret, metadata: {name: web}, data: {password: MQ==}}\n"+
		busyWorkload("Deployment", "web", "")+busyAutoscaler("Deployment", "web")+
		busyWorkload("StatefulSet", "cache", "")+busyAutoscaler("StatefulSet", "cache")+busyWorkload("StatefulSet", "db", "replicas: 1,"), "--server-side", "-n", team)
	c.shell(c.helm + " install site ./chart --set replicas=1,mode=first -n " + team)
}

// settle waits until the controllers have nothing left to do, and returns the cluster.
func (c *busyCluster) settle() (seen seenCluster) {
	c.Helper()
	for last := range wait.Attempts() {
		time.Sleep(50 * time.Millisecond) // each observation makes eight list requests
		previous := seen
		seen = seeCluster(c.get)
		c.provision(seen)
		busy := seen.unsettled()
		if busy == "" && reflect.DeepEqual(previous, seen) {
			break
		}
		if hasLostItsDisk := strings.Contains(busy, "status.phase:Lost"); last || hasLostItsDisk {
			c.Fatalf("the cluster does not settle: %s\n%s", busy, strings.Join(c.story, "\n"))
		}
	}
	return seen
}

// provision creates and erases volumes in a CSI driver's stead. The next call repeats what has failed.
func (c *busyCluster) provision(seen seenCluster) {
	const volumes = "/api/v1/persistentvolumes"
	for _, o := range seen {
		name := "pvc-" + o["metadata.uid"]
		if o["kind"] == "PersistentVolumeClaim" && o["spec.volumeName"] == "" && seen["PersistentVolume "+name] == nil {
			_, _ = c.api.Do(c.Context(), http.MethodPost, volumes, fields{
				"metadata": fields{"name": name, "annotations": fields{"pv.kubernetes.io/provisioned-by": "example.com"}},
				"spec": fields{"capacity": fields{"storage": "1Gi"}, "accessModes": []string{"ReadWriteOnce"}, "storageClassName": "disk",
					"persistentVolumeReclaimPolicy": "Delete", "csi": fields{"driver": "example.com", "volumeHandle": name},
					"claimRef": fields{"namespace": o["metadata.namespace"], "name": o["metadata.name"], "uid": o["metadata.uid"]}}}, nil)
		}
		if o["status.phase"] == "Released" && o["spec.persistentVolumeReclaimPolicy"] == "Delete" {
			_ = c.api.Delete(c.Context(), volumes+"/"+o["metadata.name"], o["metadata.uid"], o["metadata.resourceVersion"])
		}
	}
}

func (c *busyCluster) fresh() string {
	c.counter++
	return fmt.Sprint("v", c.counter)
}

// do runs kubectl in a team's namespace, and waits for the controllers.
func (c *busyCluster) do(team, format string, args ...any) seenCluster {
	line := fmt.Sprintf(format, args...) + " -n " + team
	c.story = append(c.story, "kubectl "+line)
	c.kubectl(line)
	return c.settle()
}

// otherSize returns another number of replicas than a workload has. One replica always becomes more.
func (c *busyCluster) otherSize(workload string) int {
	now := int(seeCluster(c.get)[workload]["spec.replicas"][0] - '0')
	return (now+c.random.IntN(2))%3 + 1
}

// steps returns what a team may do. The undo of each but the first can delete data.
func (c *busyCluster) steps() []func(team string) {
	return []func(string){c.editWeb, c.scaleDatabase, c.autoscaleCache, c.retainAndDelete, c.upgradeRelease}
}

func (c *busyCluster) editWeb(team string) {
	c.do(team, `patch secret web -p {"stringData":{"password":%q}}`, c.fresh())
	c.autoscale(team, "Deployment", "web")
	c.do(team, "set image deploy/web main=%s", c.fresh())
}

func (c *busyCluster) autoscale(team, kind, name string) {
	c.do(team, `patch hpa %s -p {"spec":{"minReplicas":%[2]d,"maxReplicas":%[2]d}}`, name, c.otherSize(seenName(kind, team, name)))
}

func (c *busyCluster) scaleDatabase(team string) {
	c.do(team, "scale sts/db --replicas=%d", c.otherSize(seenName("StatefulSet", team, "db")))
	c.mayChangeRetention(team, "db")
}

func (c *busyCluster) autoscaleCache(team string) {
	c.autoscale(team, "StatefulSet", "cache")
	c.mayChangeRetention(team, "cache")
}

func (c *busyCluster) mayChangeRetention(team, name string) {
	policy := []string{"Retain", "Delete"}[c.random.IntN(2)]
	c.do(team, `patch sts %s -p {"spec":{"persistentVolumeClaimRetentionPolicy":{"whenScaled":%q}}}`, name, policy)
}

func (c *busyCluster) retainAndDelete(team string) {
	name := "files-" + c.fresh()
	c.apply("---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: "+name+"}, spec: "+busyClaimSpec+"}", "-n", team)
	volume := c.settle()[seenName("PersistentVolumeClaim", team, name)]["spec.volumeName"]
	c.do(team, `patch pv %s -p {"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`, volume)
	if c.random.IntN(4) > 0 {
		c.do(team, "delete pvc %s --wait=false", name)
	}
}

// upgradeRelease fails if an earlier undo or rollback has taken a field from Helm.
func (c *busyCluster) upgradeRelease(team string) {
	line := fmt.Sprintf(" upgrade site ./chart --set replicas=%d,mode=%s -n %s", c.otherSize(seenName("StatefulSet", team, "site")), c.fresh(), team)
	c.story = append(c.story, "helm"+line)
	c.shell(c.helm + line)
	c.settle()
}

// applyToBothTeams changes objects in both namespaces with one command.
func (c *busyCluster) applyToBothTeams() {
	var manifest string
	for _, name := range []string{"rates", "limits"} {
		for _, team := range c.teams {
			manifest += fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: %s, name: %s}, data: {mode: %s}}\n", team, name, c.fresh())
		}
	}
	c.apply(manifest)
}
